/**
 * Invariants of snapshots and of restored state machines (chapter 5).
 *
 * The bytes of a simulated snapshot are the entries that it replaces. So snapshots on disks, in messages and in state
 * machines are compared with the committed entries. The membership of a snapshot is compared as well.
 */
import { Log, type LogPosition, Membership, type Message, type Output, type State } from "effect-raft/engine"
import * as Disk from "../engineCluster/disk.ts"
import { hold } from "./assertInvariant.ts"

/** What later steps are checked against. */
export interface Snapshots {
  /** The last index that each state machine has applied since its node started. */
  readonly applied: Map<LogPosition.NodeId, LogPosition.Index>
  /** The membership that the cluster began with. */
  founding: Membership.Membership | undefined
  /** The open requests for snapshots, and the nodes that they were sent to. */
  readonly open: Map<State.Handle, LogPosition.NodeId>
  /** The number of answered requests. */
  done: number
  /** Objects that passed their checks. They are immutable, and committed entries do not change either. */
  readonly found: WeakSet<object>
}

export const make = (): Snapshots => ({
  applied: new Map(),
  founding: undefined,
  open: new Map(),
  done: 0,
  found: new WeakSet()
})

/**
 * Copies the history, so that the cluster can continue in another way. Checked objects are shared, and stay correct.
 */
export const copy = ({ applied, done, founding, found, open }: Snapshots): Snapshots => ({
  applied: new Map(applied),
  founding,
  open: new Map(open),
  done,
  found
})

/** What these invariants see of a node. */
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

/** Who belongs to the cluster. A node that has confirmed the origin adds it to older memberships as well. */
const partsOf = ({ departing, members, outgoing, promoting, voters }: Membership.Membership): string =>
  JSON.stringify([members, voters, outgoing, departing, promoting])

const isSameMembership = (left: Membership.Membership | undefined, right: Membership.Membership): boolean =>
  left !== undefined && partsOf(left) === partsOf(right)

/** A boundary has the term of the committed entry at its index, and the membership in force there. */
const checkBoundary = (
  snapshots: Snapshots,
  sentence: string,
  boundary: Log.Boundary,
  committed: Entries,
  detail: () => string
): void => {
  const { index, membership, term } = boundary
  if (index === 0 || snapshots.found.has(boundary)) return
  hold(`${sentence} stands for what is committed`, committed[index - 1]?.term === term, detail)
  // A node that joined has an empty membership in the boundary of its empty log.
  const isInForce = (sentence === "a boundary" && membership.members.length === 0)
    || isSameMembership(membershipAt(snapshots, committed, index), membership)
  hold(`the membership of ${sentence} is the one in force there`, isInForce, detail)
  snapshots.found.add(boundary)
}

/** A state machine has applied committed entries only, in order, and never goes back. */
const checkContents = ({ applied, found }: Snapshots, { contents, id, state }: Held, committed: Entries): void => {
  if (contents === undefined) return
  const before = applied.get(id) ?? 0
  hold("a state machine is never set back", contents.length >= before, () => `${id}: ${before} to ${contents.length}`)
  hold("what a node takes for applied is in its state machine", contents.length >= state.applied, () => id)
  applied.set(id, contents.length)
  if (found.has(contents)) return
  // A node that was removed may have been a witness.
  const self = Membership.find(Log.membership(state.log), id)
  const mayLack = self === undefined || self.isWitness === true
  for (const [place, entry] of contents.entries()) {
    hold(
      "nobody but a witness lacks payloads",
      mayLack || entry.content !== Disk.withheld,
      () => `${place + 1} on ${id}`
    )
    const isCommitted = Disk.isSame(entry, committed[place])
    hold("state machines hold what is committed, and the same", isCommitted, () => `${place + 1} on ${id}`)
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
  const isWhole = (boundary?.index ?? 0) <= (kept?.index ?? 0)
  hold("a disk has a snapshot for what it no longer has of the log", isWhole, () => id)
  if (kept === undefined || kept.size === 0 || snapshots.found.has(kept)) return
  for (let index = 1; index <= kept.index; index++) {
    const isHeld = Disk.isSame(kept.bytes[index - 1], committed[index - 1])
    hold("a snapshot on a disk holds what is committed", isHeld, () => `${index} on ${id}`)
  }
  snapshots.found.add(kept)
}

/** Records a crash, after which the state machine begins anew. */
export const died = ({ applied, open }: Snapshots, id: LogPosition.NodeId): void => {
  applied.delete(id)
  for (const [request, of] of open) if (of === id) open.delete(request)
}

/** Checks the answer to a request for a snapshot. The snapshot must be durable. */
export const checkDone = (
  snapshots: Snapshots,
  { id, stored }: Held,
  { index, request }: Output.SnapshotDone
): void => {
  hold("whoever waits for a snapshot is told once", snapshots.open.delete(request), () => `#${request} on ${id}`)
  snapshots.done++
  const isKept = (stored.snapshot?.index ?? 0) >= index
  hold("a snapshot that is done is on the disk", isKept, () => `#${request} at ${index} on ${id}`)
}

/** Checks a message about a snapshot that is sent. */
export const released = (
  { id, stored }: Pick<Held, "id" | "stored">,
  message: Message.Message
): void => {
  if (message._tag !== "SnapshotReply" || message.stored === 0) return
  const { received, snapshot } = stored
  // Another snapshot may have replaced it, or it may be installed already.
  if (received === undefined || received.snapshot.index !== message.index) return
  const isHeld = received.bytes.length >= message.stored || (snapshot?.index ?? 0) >= message.index
  hold("what is said to be stored of a snapshot is on the disk", isHeld, () => `${message.stored} on ${id}`)
}
