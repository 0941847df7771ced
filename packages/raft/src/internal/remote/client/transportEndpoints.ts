/** The members of a cluster as clients and operators reach them: by notes of a transport. */
import * as Effect from "effect/Effect"
import type { NodeId } from "../../../engine/data/LogPosition.ts"
import type { Connection, Contact, Notes } from "../../../Transport.ts"
import * as Deadlines from "../../primitives/deadlines.ts"
import { NodeConnections } from "../operator/nodeConnections.ts"
import { decode, encode } from "../protocol/requestFraming.ts"
import { type Attempt, type Endpoints, type Failure, failureOf, withdrawn } from "./failover.ts"
import type { MemberCache } from "./memberCache.ts"

/** How often a waiting client checks that it is still connected to the member, in milliseconds. */
const look = 500

export class TransportEndpoints implements Endpoints {
  readonly contacts: NodeConnections
  private readonly notes: Notes
  private readonly deadlines: Deadlines.Deadlines
  private readonly maxBytes: number
  /** The requests that wait for a response, by their numbers. */
  private readonly asked = new Map<number, (response: string) => void>()
  private last = 0

  constructor(connection: Connection, notes: Notes, given: ReadonlyArray<Contact>, deadlines: Deadlines.Deadlines) {
    this.contacts = new NodeConnections(connection, notes, given)
    this.notes = notes
    this.deadlines = deadlines
    this.maxBytes = connection.maxEntryBytes ?? Number.POSITIVE_INFINITY
    notes.listen((note) => {
      const response = decode(note)
      if (response !== undefined) this.asked.get(response[0])?.(response[1])
    })
  }

  get given(): ReadonlyArray<NodeId> {
    return this.contacts.given
  }

  get acquaintances(): MemberCache {
    return this.contacts.acquaintances
  }

  readonly members = () => this.contacts.current

  readonly learn: NonNullable<Endpoints["learn"]> = (members) => this.contacts.learn(members)

  /** Connects if there is no connection. `member` is the id of a node, or an address that was given. */
  readonly ask = (member: string, request: string, attempt: Attempt): Effect.Effect<string | Failure> =>
    Effect.suspend(() => {
      this.last = (this.last + 1) % 2 ** 32
      const number = this.last
      const note = encode(number, request)
      const connect = () =>
        this.connect(member, attempt.connect).pipe(
          Effect.flatMap((id) =>
            this.send(id, number, note, attempt, () => Effect.succeed(this.whyUnsent(member, note)))
          ),
          Effect.catch((failure) => Effect.succeed(failure))
        )
      return this.send(this.contacts.idOf(member), number, note, attempt, connect)
    })

  private connect(member: string, limit: number): Effect.Effect<NodeId, Failure> {
    const late = () => ({ ...failureOf(member, "Absent", "there is no connection in time", true), isSilent: true })
    return this.contacts.reach(member).pipe(
      Effect.mapError((unreachable): Failure => ({ unreachable, isCertain: true })),
      Effect.timeoutOrElse({ duration: limit, orElse: () => Effect.fail(late()) })
    )
  }

  /** Waits for the response. If the transport does not take the note, does what `unsent` returns. */
  private send(
    id: NodeId,
    number: number,
    note: Uint8Array,
    { limit, mayLeave, onLeave, patience }: Attempt,
    unsent: () => Effect.Effect<string | Failure>
  ): Effect.Effect<string | Failure> {
    return Effect.callback((resume) => {
      if (mayLeave?.() === false) return resume(Effect.succeed(withdrawn(id)))
      const connection = this.contacts.connectionOf(id)
      const isConnected = () => this.contacts.isConnected(id) && this.contacts.connectionOf(id) === connection
      let passed = 0
      const waitUntil = (end: number): void => {
        const next = Math.min(look, end - passed)
        passed += next
        this.deadlines.after(next, check)
      }
      const check = () => {
        if (!isConnected()) return settle(failureOf(id, "Absent", "the connection was lost", false))
        if (passed < limit) return waitUntil(limit)
        // A large answer takes its time on the line.
        if (passed < patience && this.notes.isArriving?.(id) === true) return waitUntil(patience)
        settle({ ...failureOf(id, "Silent", "it did not answer in time", false), isSilent: true })
      }
      const forget = () => {
        this.deadlines.cancel(check)
        this.asked.delete(number)
      }
      const settle = (answer: string | Failure) => {
        forget()
        resume(Effect.succeed(answer))
      }
      this.asked.set(number, settle)
      waitUntil(limit)
      if (this.notes.send(id, note)) onLeave()
      else {
        forget()
        resume(unsent())
      }
      return Effect.sync(forget)
    })
  }

  private whyUnsent(member: string, { length }: Uint8Array): Failure {
    if (length <= this.maxBytes) {
      // The connection was lost in this moment, or too many requests wait for it.
      return { ...failureOf(member, "Absent", "its connection takes no more requests", true), isSilent: true }
    }
    const detail = `a request of ${length} bytes is more than the transport carries`
    return { ...failureOf(member, "Refused", detail, true), isTooLarge: true }
  }
}

/** `given` are the nodes that the program has named. Works until the scope closes. */
export const make = Effect.fnUntraced(function*(
  connection: Connection,
  notes: Notes,
  given: ReadonlyArray<Contact>
) {
  return new TransportEndpoints(connection, notes, given, yield* Deadlines.make)
})
