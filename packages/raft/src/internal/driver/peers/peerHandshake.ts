/**
 * Introduces this node to the others, and decides which of them it accepts.
 *
 * Nodes tell each other which cluster their logs belong to (`Engine.past`), and which log formats they can read. The
 * first word of the attribute `effect-raft` is the newest format, and the second one the node's election timeout.
 * Releases that do not know log formats do not send the attribute. The other words name what the state machine can do
 * (`StateMachine.abilities`), and whether the node checks the commands that it forwards.
 */
import * as Effect from "effect/Effect"
import * as Log from "../../../engine/data/Log.ts"
import type { NodeId } from "../../../engine/data/LogPosition.ts"
import { find, type Membership, reachable } from "../../../engine/data/membership/Membership.ts"
import type { Reader } from "../../../engine/data/Peer.ts"
import type { State } from "../../../engine/data/State.ts"
import * as Engine from "../../../engine/Engine.ts"
import { objectionsNow } from "../../../engine/rules/cluster/PeerHandshake.ts"
import * as Text from "../../../shared/Text.ts"
import type { OtherMember } from "../../../StateMachine.ts"
import type { Connection, Past, Peer, Self } from "../../../Transport.ts"
import type { Current } from "../loop.ts"

type Attributes = Self["attributes"]

const attribute = "effect-raft"

/** The most bytes of attributes that every transport carries. Beyond it, this node leaves its own attribute out. */
const maxAttributeBytes = 4096

/**
 * How many peers this node remembers. A peer can invent names, so the number is bounded. The oldest that are no members
 * are forgotten first.
 */
const maxPeers = 256

/** How many warnings are remembered, so that each is logged once. */
const maxWarnings = 256

/** Says that a node checks the commands that it forwards. No ability has this name, because abilities are encoded. */
const doorWord = "@door"

const withFormat = (
  attributes: Attributes,
  format: number,
  electionTimeout: number,
  abilities: ReadonlyArray<string>
): Attributes => {
  const words = [format, electionTimeout, doorWord, ...abilities.map(encodeURIComponent)]
  const all = { ...attributes, [attribute]: words.join(" ") }
  const size = Object.entries(all).flat().reduce((sum, text) => sum + Text.encode(text).length, 0)
  return format === 0 || size > maxAttributeBytes ? attributes : all
}

/** Reads the log format and the election timeout from a peer's attribute. */
const readerOf = ({ attributes, id }: Peer): Reader => {
  const [format = 0, electionTimeout] = (attributes[attribute] ?? "").split(" ")
    .map((word) => /^\d{1,10}$/.test(word) ? Number(word) : undefined)
  return { id, format, electionTimeout: electionTimeout === 0 ? undefined : electionTimeout }
}

const abilitiesOf = ({ attributes }: Pick<OtherMember, "attributes">): ReadonlyArray<string> =>
  (attributes[attribute] ?? "").split(" ").slice(2)

const withoutFormat = (peer: Peer): Peer => {
  const { [attribute]: _, ...attributes } = peer.attributes
  return { ...peer, attributes }
}

/** The peers of a connection, without the attribute that only nodes need. */
export const peersOf = ({ peers }: Connection): Effect.Effect<ReadonlyArray<Peer>> =>
  Effect.map(peers, (all) => all.map(withoutFormat))

/** A warning if `bootstrap` names other members than the log, or other addresses of the same members. */
export const ignoredFounders = ({ id, log }: State, bootstrap: Membership | undefined): string | undefined => {
  const known = Log.membership(log)
  const ignored = bootstrap?.members.filter((member) => find(known, member.id)?.address !== member.address) ?? []
  if (ignored.length === 0) return undefined
  const names = ignored.map(({ address, id }) => `${id} at ${address}`).join(", ")
  if (ignored.every((member) => find(known, member.id) !== undefined)) {
    return `bootstrap names addresses that the cluster has not stored: ${names}. ${id} tries the stored addresses and these. ` +
      "To store these, use changeMembership with Replace"
  }
  return `bootstrap has no effect, because ${id} belongs to a cluster already. It names members that the cluster does not ` +
    `have: ${names}. To change the members, use changeMembership`
}

/** What the other members with a state have told of themselves. */
interface Others {
  readonly membership: Membership
  readonly met: ReadonlyArray<OtherMember>
  /** The abilities of this node that all of them have, too. */
  readonly common: ReadonlyArray<string>
}

export class PeerHandshake {
  private readonly current: Current
  private readonly wake: () => void
  private readonly readers = new Map<NodeId, Reader>()
  private readonly warned = new Set<string>()
  private toldPast: Past
  private seen: State["identity"]
  private isWaiting = false
  readonly attributes: Attributes
  private readonly abilities: ReadonlyArray<string>
  private readonly told = new Map<NodeId, Attributes>()
  /** Undefined when a peer has told something new. */
  private known: Others | undefined

  /** `format` is the newest log format that this node lets the cluster write (`maxLogFormat`). */
  constructor(
    current: Current,
    wake: () => void,
    attributes: Attributes,
    format: number,
    abilities: ReadonlyArray<string>
  ) {
    this.current = current
    this.wake = wake
    this.toldPast = Engine.past(current.state)
    const { id, settings: { electionTimeout } } = current.state
    this.attributes = withFormat(attributes, format, electionTimeout, abilities)
    this.abilities = abilities
    this.learnFormat({ id, format: this.attributes === attributes ? 0 : format, electionTimeout })
  }

  readonly past: NonNullable<Self["past"]> = () => Engine.past(this.current.state)

  readonly judge: NonNullable<Self["judge"]> = (peer, isDialled) => {
    const { current } = this
    const before = current.state
    current.state = Engine.meet(current.state, peer, isDialled)
    const refusal = Engine.judge(current.state, peer, isDialled)
    if (refusal === undefined) {
      this.learn(peer)
    } else this.isNew(refusal) // The transport logs it.
    if (current.state !== before) this.wake()
    return refusal
  }

  /** If `past` has changed, tells all connected peers. Must be called before messages of the new state leave. */
  tellPast(connection: Connection): void {
    const { current: { state }, toldPast: told } = this
    // The loop calls this in each turn, so the usual case ends here: a confirmed origin never changes.
    if (told.founders === 0 && state.log.boundary.membership.origin === told.origin) return
    const { founders, origin } = Engine.past(state)
    if (origin === told.origin && founders === told.founders) return
    this.toldPast = { origin, founders }
    connection.introduce?.()
  }

  /**
   * The abilities of this node that all other members with a state have too. A member that this node has not met yet
   * counts as having none of them. If that member has never taken part in the cluster, it is ignored.
   */
  get common(): ReadonlyArray<string> {
    return this.others.common
  }

  /** What the other members with a state have told, as far as this node has met them. */
  get members(): ReadonlyArray<OtherMember> {
    return this.others.met
  }

  /** Whether a node checks the commands that it forwards. */
  checksCommands(id: NodeId): boolean {
    return id === this.current.state.id || abilitiesOf({ attributes: this.told.get(id) ?? {} }).includes(doorWord)
  }

  private get others(): Others {
    const { id, log } = this.current.state
    const membership = Log.membership(log)
    if (this.known?.membership === membership) return this.known
    const members = reachable(membership).filter((member) => member.id !== id && member.isWitness !== true)
    const met = members.flatMap((member) => {
      const attributes = this.told.get(member.id)
      return attributes === undefined ? [] : [{ id: member.id, attributes }]
    })
    const isUnknown = members.some((member) => member.incarnation !== undefined && !this.told.has(member.id))
    const common = isUnknown ?
      [] :
      this.abilities.filter((ability) => met.every((peer) => abilitiesOf(peer).includes(encodeURIComponent(ability))))
    this.known = { membership, met, common }
    return this.known
  }

  /** What keeps this node and others apart, in sentences that tell an operator what to do. */
  get warnings(): ReadonlyArray<string> {
    const { id, identity } = this.current.state
    const objections = objectionsNow(this.current.state)
    const met = identity?.met?.id
    if (met === undefined || !Engine.waitsToBeAdded(this.current.state)) return objections
    return [
      ...objections,
      `${met} belongs to a cluster already, and ${id} is no member of it. Add it there: addVoter({ id: "${id}", … })`
    ]
  }

  /** Logs the warnings that are new. Undefined if there are none. */
  warn(): Effect.Effect<void> | undefined {
    const { state } = this.current
    // The loop calls this in each turn, so the usual case ends here. Only a node with an empty log waits to be added.
    if (state.identity === this.seen && !this.isWaiting && state.log.last > 0) return undefined
    const isWaiting = Engine.waitsToBeAdded(state)
    if (state.identity === this.seen && isWaiting === this.isWaiting) return undefined
    this.seen = state.identity
    this.isWaiting = isWaiting
    const news = this.warnings.filter((warning) => this.isNew(warning))
    return news.length === 0
      ? undefined
      : Effect.forEach(news, (warning) => Effect.logWarning(warning), { discard: true })
  }

  /** Whether the warning was not logged yet. Remembers it. */
  isNew(warning: string): boolean {
    if (this.warned.has(warning)) return false
    if (this.warned.size >= maxWarnings) this.warned.clear()
    this.warned.add(warning)
    return true
  }

  private forgetOne(): void {
    const { id, log } = this.current.state
    const membership = Log.membership(log)
    const forgotten = [...this.readers.keys()].find((each) => each !== id && find(membership, each) === undefined)
    if (forgotten === undefined) return
    this.readers.delete(forgotten)
    this.told.delete(forgotten)
  }

  /** Keeps what a peer has told of itself. */
  learn(peer: Peer): void {
    this.told.set(peer.id, peer.attributes)
    this.known = undefined
    this.learnFormat(readerOf(peer))
  }

  private learnFormat(reader: Reader): void {
    const { id } = reader
    const known = this.readers.get(id)
    if (known?.format === reader.format && known.electionTimeout === reader.electionTimeout) return
    this.readers.delete(id)
    this.readers.set(id, reader)
    if (this.readers.size > maxPeers) this.forgetOne()
    this.current.state = Engine.learnFormats(this.current.state, [...this.readers.values()])
  }
}
