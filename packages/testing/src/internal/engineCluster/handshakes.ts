/**
 * Simulated handshakes, in which nodes exchange cluster IDs as a transport does when it connects them.
 *
 * A handshake runs when a node starts, when the network heals, and when a node's handshake data changes. If either node
 * rejects the other, no messages pass between them until the next handshake.
 */
import { Engine, Log, type LogPosition, Membership, type State } from "effect-raft/engine"

/** The parts of a node that a handshake uses. */
export interface Introduced {
  readonly id: LogPosition.NodeId
  readonly isUp: boolean
  readonly incarnation: number | undefined
  state: State.State
}

/** The handshake state of a cluster. */
export interface Introductions {
  /** The number of cluster IDs generated, which keeps them unique. */
  drawn: number
  /** The links, such as `n1→n2`, on which either node rejected the other. */
  readonly refused: Set<string>
  /** The log format that each node can read. Default: 1. */
  readonly formats: Map<LogPosition.NodeId, number>
}

/** Creates an empty handshake state. */
export const make = (): Introductions => ({ drawn: 0, refused: new Set(), formats: new Map() })

/** Copies the handshake state to branch an execution. */
export const copy = ({ drawn, formats, refused }: Introductions): Introductions => ({
  drawn,
  refused: new Set(refused),
  formats: new Map(formats)
})

/** Generates a node's start options: a proposed cluster ID (`drawn`) and the hash of its initial members. */
export const draw = (
  introductions: Introductions,
  initialMembers: Membership.Membership
): Required<Pick<Engine.Start, "drawn" | "founders">> => {
  const drawn = 2 + introductions.drawn++
  const text = initialMembers.members.map(({ address, id }) => `${id}=${address}`).join()
  return { drawn, founders: [...text].reduce((sum, char) => (Math.imul(sum, 31) + char.charCodeAt(0)) >>> 0, 1) }
}

/** Whether a handshake is due because the node's handshake data or its members changed. */
export const isDue = (before: State.State, after: State.State): boolean => {
  if (before.log === after.log) return false
  const previous = Engine.past(before)
  const current = Engine.past(after)
  return previous.origin !== current.origin || previous.founders !== current.founders
    || Log.membership(before.log) !== Log.membership(after.log)
}

const dials = ({ state: { log } }: Introduced, { id }: Introduced): boolean =>
  Membership.find(Log.membership(log), id) !== undefined

const peerOf = ({ id, incarnation = 0, state }: Introduced) => ({ id, incarnation, past: Engine.past(state) })

const recordFormat = ({ formats }: Introductions, state: State.State, { id, settings }: State.State): State.State => {
  const others = (state.identity?.readers ?? []).filter((reader) => reader.id !== id)
  const { electionTimeout } = settings
  const notices = settings.sendsNotices === true && { takesNotices: true as const }
  return Engine.learnFormats(state, [...others, { id, format: formats.get(id) ?? 1, electionTimeout, ...notices }])
}

/** Records a node's own log format, before any handshake. */
export const begin = (introductions: Introductions, state: State.State): State.State =>
  recordFormat(introductions, state, state)

const recordPeer = (
  introductions: Introductions,
  { state }: Introduced,
  other: Introduced,
  isDialled: boolean
): State.State => recordFormat(introductions, Engine.meet(state, peerOf(other), isDialled), other.state)

/** Connects two nodes if either has the other's address and neither rejects the handshake. */
const connect = (introductions: Introductions, one: Introduced, other: Introduced): void => {
  const { refused } = introductions
  const isDialled = dials(one, other)
  const dialsBack = dials(other, one)
  if (!isDialled && !dialsBack) return
  const isRejected = Engine.judge(one.state, peerOf(other), isDialled) !== undefined
    || Engine.judge(other.state, peerOf(one), dialsBack) !== undefined
  for (const link of [`${one.id}→${other.id}`, `${other.id}→${one.id}`]) {
    if (isRejected) refused.add(link)
    else refused.delete(link)
  }
  const states = [
    recordPeer(introductions, one, other, isDialled),
    recordPeer(introductions, other, one, dialsBack)
  ] as const
  one.state = states[0]
  other.state = states[1]
}

/** Performs the handshakes between a node and all reachable peers. */
export const introduce = (
  introductions: Introductions,
  node: Introduced,
  others: Iterable<Introduced>,
  canReach: (from: LogPosition.NodeId, to: LogPosition.NodeId) => boolean
): void => {
  for (const other of others) {
    if (other.id === node.id || !other.isUp || !canReach(node.id, other.id) || !canReach(other.id, node.id)) continue
    connect(introductions, node, other)
  }
}
