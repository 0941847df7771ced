/**
 * Invariants of snapshots and restored state machines (chapter 5).
 *
 * A simulated snapshot is the list of entries that it covers, so it can be compared with the committed log. The
 * snapshot's membership is compared too.
 */
import { Log, type LogPosition, Membership, type Message, type Output, type State } from "effect-raft/engine"
import * as Disk from "../disk.ts"
import { hold } from "./assertInvariant.ts"

/** The snapshot history that later steps are checked against. */
export interface Snapshots {
  /** The last index that each state machine has applied since its node started. */
  readonly applied: Map<LogPosition.NodeId, LogPosition.Index>
  /** The initial membership of the cluster. */
  founding: Membership.Membership | undefined
  /** The pending snapshot requests, and the nodes that they were sent to. */
  readonly open: Map<State.Handle, LogPosition.NodeId>
  /** The number of completed requests. */
  done: number
  /**
   * Objects that have passed their checks. One check suffices, because these objects and committed entries are
   * immutable.
   */
  readonly found: WeakSet<object>
}

/** Creates an empty snapshot history. */
export const make = (): Snapshots => ({
  applied: new Map(),
  founding: undefined,
  open: new Map(),
  done: 0,
  found: new WeakSet()
})

/** Copies the history to branch an execution. The set of checked objects stays valid and is shared. */
export const copy = ({ applied, done, founding, found, open }: Snapshots): Snapshots => ({
  applied: new Map(applied),
  founding,
  open: new Map(open),
  done,
  found
})

/** The view of a node that these invariants check. */
export interface Held {
  readonly id: LogPosition.NodeId
  readonly state: State.State
  readonly entries: ReadonlyArray<Disk.Entry>
  readonly stored: Disk.Stored
  readonly contents?: ReadonlyArray<Disk.Entry> | undefined
}

type Entries = ReadonlyArray<Disk.Entry>

const membershipAt = ({ founding }: Snapshots, entries: Entries, index: LogPosition.Index) =>
  entries.slice(0, index).findLast(({ membership }) => membership !== undefined)?.membership ?? founding

/** Serializes a membership for comparison. Omits the cluster ID, which a node may add to a stored membership later. */
const partsOf = ({ departing, members, outgoing, promoting, voters }: Membership.Membership): string =>
  JSON.stringify([members, voters, outgoing, departing, promoting])

const isSameMembership = (left: Membership.Membership | undefined, right: Membership.Membership): boolean =>
  left !== undefined && partsOf(left) === partsOf(right)

/** A snapshot or compaction point must have the term and membership of the committed log at its index. */
const checkBoundary = (
  snapshots: Snapshots,
  subject: string,
  boundary: Log.Boundary,
  committed: Entries,
  detail: () => string
): void => {
  const { index, membership, term } = boundary
  if (index === 0 || snapshots.found.has(boundary)) return
  hold(`${subject} matches the committed log`, committed[index - 1]?.term === term, detail)
  // Accept a boundary without members, because a joining node starts with one.
  const isInEffect = (subject === "a boundary" && membership.members.length === 0)
    || isSameMembership(membershipAt(snapshots, committed, index), membership)
  hold(`${subject} has the membership in effect at its index`, isInEffect, detail)
  snapshots.found.add(boundary)
}

/** A state machine applies only committed entries, in order, and never rolls back. */
const checkContents = ({ applied, found }: Snapshots, { contents, id, state }: Held, committed: Entries): void => {
  if (contents === undefined) return
  const before = applied.get(id) ?? 0
  hold("a state machine never rolls back", contents.length >= before, () => `${id}: ${before} to ${contents.length}`)
  hold("entries marked as applied are in the state machine", contents.length >= state.applied, () => id)
  applied.set(id, contents.length)
  if (found.has(contents)) return
  // A witness may lack payloads. So may a removed node, because it may have been a witness.
  const self = Membership.find(Log.membership(state.log), id)
  const mayLack = self === undefined || self.isWitness === true
  for (const [offset, entry] of contents.entries()) {
    hold(
      "only a witness lacks payloads",
      mayLack || entry.content !== Disk.withheld,
      () => `${offset + 1} on ${id}`
    )
    const isCommitted = Disk.isSame(entry, committed[offset])
    hold("state machines contain only the committed entries", isCommitted, () => `${offset + 1} on ${id}`)
  }
  found.add(contents)
}

/** Checks a node after a step. */
export const checkNode = (snapshots: Snapshots, held: Held, committed: Entries): void => {
  const { id, state: { log, snapshot }, stored } = held
  if (stored.boundary === undefined && stored.membership.voters.length > 0) snapshots.founding ??= stored.membership
  checkContents(snapshots, held, committed)
  checkBoundary(snapshots, "a boundary", log.boundary, committed, () => id)
  checkBoundary(snapshots, "a snapshot", snapshot, committed, () => id)
  const { boundary, snapshot: kept } = stored
  const isCovered = (boundary?.index ?? 0) <= (kept?.index ?? 0)
  hold("compacted entries are covered by a snapshot on disk", isCovered, () => id)
  if (kept === undefined || kept.size === 0 || snapshots.found.has(kept)) return
  for (let index = 1; index <= kept.index; index++) {
    const isHeld = Disk.isSame(kept.bytes[index - 1], committed[index - 1])
    hold("a snapshot on disk contains the committed entries", isHeld, () => `${index} on ${id}`)
  }
  snapshots.found.add(kept)
}

/** Records a crash, which resets the state machine. */
export const died = ({ applied, open }: Snapshots, id: LogPosition.NodeId): void => {
  applied.delete(id)
  for (const [request, of] of open) if (of === id) open.delete(request)
}

/** Checks the response to a snapshot request. The snapshot must be durable. */
export const checkDone = (
  snapshots: Snapshots,
  { id, stored }: Held,
  { index, request }: Output.SnapshotDone
): void => {
  hold("a snapshot request has one response", snapshots.open.delete(request), () => `#${request} on ${id}`)
  snapshots.done++
  const isKept = (stored.snapshot?.index ?? 0) >= index
  hold("a completed snapshot is on disk", isKept, () => `#${request} at ${index} on ${id}`)
}

/** Checks an outgoing snapshot message. */
export const released = (
  { id, stored }: Pick<Held, "id" | "stored">,
  message: Message.Message
): void => {
  if (message._tag !== "SnapshotReply" || message.stored === 0) return
  const { received, snapshot } = stored
  // Skip the check if the acknowledged snapshot has been replaced or is already installed.
  if (received === undefined || received.snapshot.index !== message.index) return
  const isHeld = received.bytes.length >= message.stored || (snapshot?.index ?? 0) >= message.index
  hold("acknowledged snapshot bytes are on disk", isHeld, () => `${message.stored} on ${id}`)
}
