/**
 * How simulated nodes tell each other which cluster their logs belong to, as a transport does when it connects them.
 *
 * Nodes introduce themselves when they start, when the network heals, and whenever what they tell has changed. If one
 * of two nodes refuses the other, no message passes between them until they introduce themselves again.
 */
import { Engine, Log, type LogPosition, Membership, type State } from "effect-raft/engine"

/** One node, as far as an introduction concerns it. */
export interface Introduced {
  readonly id: LogPosition.NodeId
  readonly isUp: boolean
  readonly incarnation: number | undefined
  state: State.State
}

export interface Introductions {
  /** How many origins were drawn: each is drawn once. */
  drawn: number
  /** Links, as `n1→n2`, between nodes of which one has refused the other. */
  readonly refused: Set<string>
  /** What nodes can read, if it is not format 1. */
  readonly formats: Map<LogPosition.NodeId, number>
}

export const make = (): Introductions => ({ drawn: 0, refused: new Set(), formats: new Map() })

export const copy = ({ drawn, formats, refused }: Introductions): Introductions => ({
  drawn,
  refused: new Set(refused),
  formats: new Map(formats)
})

/** What a node is given at its start, beside what its disk holds. */
export const draw = (
  introductions: Introductions,
  founders: Membership.Membership
): Required<Pick<Engine.Start, "drawn" | "founders">> => {
  const drawn = 2 + introductions.drawn++
  const text = founders.members.map(({ address, id }) => `${id}=${address}`).join()
  return { drawn, founders: [...text].reduce((sum, char) => (Math.imul(sum, 31) + char.charCodeAt(0)) >>> 0, 1) }
}

/** Whether what a node tells, or the members that it connects to, have changed. */
export const isDue = (before: State.State, after: State.State): boolean => {
  if (before.log === after.log) return false
  const [told, tells] = [Engine.past(before), Engine.past(after)]
  return told.origin !== tells.origin || told.founders !== tells.founders
    || Log.membership(before.log) !== Log.membership(after.log)
}

const dials = ({ state: { log } }: Introduced, { id }: Introduced): boolean =>
  Membership.find(Log.membership(log), id) !== undefined

const peerOf = ({ id, incarnation = 0, state }: Introduced) => ({ id, incarnation, past: Engine.past(state) })

const learnFormat = ({ formats }: Introductions, state: State.State, { id, settings }: State.State): State.State => {
  const others = (state.identity?.readers ?? []).filter((reader) => reader.id !== id)
  const { electionTimeout } = settings
  return Engine.learnFormats(state, [...others, { id, format: formats.get(id) ?? 1, electionTimeout }])
}

/** A node that has met nobody yet knows what it can read itself. */
export const begin = (introductions: Introductions, state: State.State): State.State =>
  learnFormat(introductions, state, state)

const meet = (
  introductions: Introductions,
  { state }: Introduced,
  other: Introduced,
  isDialled: boolean
): State.State => learnFormat(introductions, Engine.meet(state, peerOf(other), isDialled), other.state)

/** Connects two nodes, if one of them knows the address of the other and neither refuses. */
const connect = (introductions: Introductions, one: Introduced, other: Introduced): void => {
  const { refused } = introductions
  const [isDialled, dialsBack] = [dials(one, other), dials(other, one)]
  if (!isDialled && !dialsBack) return
  const isRefused = Engine.judge(one.state, peerOf(other), isDialled) !== undefined
    || Engine.judge(other.state, peerOf(one), dialsBack) !== undefined
  for (const link of [`${one.id}→${other.id}`, `${other.id}→${one.id}`]) {
    if (isRefused) refused.add(link)
    else refused.delete(link)
  }
  const met = [meet(introductions, one, other, isDialled), meet(introductions, other, one, dialsBack)] as const
  one.state = met[0]
  other.state = met[1]
}

/** Introduces a node to all others that it can reach. */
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
