/** The nodes that an operator knows, and its connections to them. */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Schedule from "effect/Schedule"
import * as Semaphore from "effect/Semaphore"
import type { NodeId } from "../../../engine/data/LogPosition.ts"
import type { Member } from "../../../engine/data/membership/Member.ts"
import { Unreachable } from "../../../RaftError.ts"
import type { Connection, Contact, Notes } from "../../../Transport.ts"
import { MemberCache } from "../client/memberCache.ts"

/** How long a transport that dials by itself has to connect to a node, and how often it is asked, in milliseconds. */
const patience = { duration: 3000, interval: 20 }

export class NodeConnections {
  readonly #connection: Connection
  readonly #notes: Notes
  /**
   * The nodes that the caller has named. These addresses count before those that nodes report, which may work inside
   * the cluster only.
   */
  readonly #given: ReadonlyArray<Contact>
  /** The ids of nodes that were found by their address. */
  readonly #found = new Map<string, NodeId>()
  readonly acquaintances = new MemberCache()
  readonly #turns = new Map<string, Semaphore.Semaphore>()
  /** The members that nodes have reported. */
  #reported: ReadonlyArray<Pick<Member, "id" | "address">> = []
  #ids: ReadonlyArray<NodeId> = []
  /** How often each node was connected. */
  readonly #connections = new Map<NodeId, number>()

  constructor(connection: Connection, notes: Notes, given: ReadonlyArray<Contact>) {
    this.#connection = connection
    this.#notes = notes
    this.#given = given
  }

  /** The known members, each with the address at which the operator reaches it. */
  get members(): ReadonlyArray<Member> {
    const given = this.#given.flatMap(({ address, id = this.#found.get(address) }) =>
      id === undefined ? [] : [{ id, address }]
    )
    const reported = this.#reported.map((member) => ({ ...member, ...given.find(({ id }) => id === member.id) }))
    return [...reported, ...given.filter(({ id }) => !reported.some((member) => member.id === id))]
  }

  /** The ids of the nodes that were given. */
  get given(): ReadonlyArray<NodeId> {
    return this.#given.flatMap(({ address, id = this.#found.get(address) }) => id ?? [])
  }

  /** The ids of the members: those that nodes have reported, or else those that were given. */
  get current(): ReadonlyArray<NodeId> {
    return this.#ids.length === 0 ? this.given : this.#ids
  }

  /** The id of a node that was given by its address, or `name` itself. */
  idOf(name: string): NodeId {
    return this.#found.get(name) ?? name
  }

  /** A number that each new connection to the node changes. Only for transports with `dial`. */
  connectionOf(id: NodeId): number | undefined {
    return this.#connections.get(id)
  }

  /** Takes over what a node reports. One that belongs to no cluster yet knows no members. */
  learn(members: ReadonlyArray<Pick<Member, "id" | "address">>): void {
    if (members.length === 0) return
    this.#reported = members
    this.#ids = members.map(({ id }) => id)
  }

  /** Connects to a node, if it is not connected, and succeeds with its id. `name` is its id or its address. */
  reach(name: string): Effect.Effect<NodeId, Unreachable> {
    const connect = Effect.suspend(() => {
      const id = this.idOf(name)
      return this.isConnected(id) ? Effect.succeed(id) : this.#find(name)
    })
    // A second connection would replace the first one, so callers of one node take turns.
    const turn = this.#turns.get(name) ?? Semaphore.makeUnsafe(1)
    this.#turns.set(name, turn)
    return turn.withPermit(connect)
  }

  /**
   * Tries the addresses of a node, and begins with the one that has worked last. One that was silent until the caller
   * gave up comes last. The error is that of the one which the caller may have given.
   */
  readonly #find = Effect.fnUntraced({ self: this }, function*(name: string) {
    const errors = new Map<Contact, Unreachable>()
    const contacts = this.#contactsOf(name)
    const known = this.acquaintances.of(this.idOf(name))
    const rank = ({ address }: Contact) => address === known.silentAddress ? 2 : address === known.address ? 0 : 1
    for (const contact of [...contacts].sort((left, right) => rank(left) - rank(right))) {
      known.silentAddress = contact.address
      const dialled = yield* Effect.result(this.#dial(contact))
      known.silentAddress = undefined
      if (Result.isSuccess(dialled)) {
        this.acquaintances.of(dialled.success).address = contact.address
        return dialled.success
      }
      errors.set(contact, dialled.failure)
    }
    const [first] = contacts
    return yield* Effect.fail((first && errors.get(first)) ?? unlisted(name))
  })

  #contactsOf(name: string): ReadonlyArray<Contact> {
    const named = this.#given.filter(({ address }) => address === name)
    if (named.length > 0) return named
    const given = this.#given.filter(({ address, id }) => (id ?? this.#found.get(address)) === name)
    return [...given, ...this.#reported.filter(({ address, id }) => id === name && given[0]?.address !== address)]
  }

  #dial(contact: Contact): Effect.Effect<NodeId, Unreachable> {
    const dialled = this.#connection.dial?.(contact) ?? this.#await(contact)
    return Effect.tap(dialled, (id) =>
      Effect.sync(() => {
        this.#found.set(contact.address, id)
        this.#connections.set(id, (this.#connections.get(id) ?? 0) + 1)
      }))
  }

  /** For transports without `dial`: they connect to all members by themselves. */
  #await({ address, id }: Contact): Effect.Effect<NodeId, Unreachable> {
    if (id === undefined) return Effect.fail(unlisted(address))
    const absent = new Unreachable({ node: id, reason: "Absent", detail: `there is no connection to ${address}` })
    return this.#connection.setMembers(this.members).pipe(
      Effect.andThen(Effect.suspend(() => this.isConnected(id) ? Effect.succeed(id) : Effect.fail(absent))),
      Effect.retry({ schedule: Schedule.spaced(patience.interval), times: patience.duration / patience.interval })
    )
  }

  /** Sends an empty note, which nodes ignore. */
  isConnected(id: NodeId): boolean {
    return this.#notes.send(id, new Uint8Array())
  }
}

const unlisted = (node: string): Unreachable =>
  new Unreachable({ node, reason: "Unlisted", detail: "its address is not known" })
