/**
 * Taking snapshots, and dropping the beginning of the log (§5.1).
 *
 *   startSnapshot ─► the state machine writes it down ─► recordSnapshot ─► awaitDurable ─► answerRequests
 *
 * The state machine goes on while it writes a snapshot down. Once the snapshot is on the disk, one write makes it
 * current and drops the beginning of the log. Some entries before the snapshot stay, and more while a follower that
 * keeps up still needs them, so that a follower that is a moment behind need not be sent the whole state.
 *
 * Snapshots are due at multiples of `snapshotEntries`, not that many entries after the last one. So nodes take the same
 * snapshots, and a snapshot that one leader has sent in part can be completed by the next leader. If a snapshot is
 * still in progress when the next is due, that one is left out.
 *
 * After a large snapshot the next one is due only when the log since then has become as large. So snapshots take the
 * same share of the time for a state of any size, and a restart applies about as many bytes as it restores.
 */
import type { RequestSnapshot, SnapshotTaken } from "../../data/Input.ts"
import * as Log from "../../data/Log.ts"
import type { Index } from "../../data/LogPosition.ts"
import * as Membership from "../../data/membership/Membership.ts"
import { flow, type Next, next, write } from "../../data/Next.ts"
import type { Output } from "../../data/Output.ts"
import * as Sizes from "../../data/Sizes.ts"
import { isLeader, type State } from "../../data/State.ts"

/** A request is answered by the next snapshot. The one in progress may not contain everything the caller has seen. */
export const onRequestSnapshot = (state: State, { request }: RequestSnapshot): Next =>
  next({ ...state, snapshotRequests: [...state.snapshotRequests, request] })

/**
 * Whether a snapshot is being sent to a member. A new snapshot would make that member start again, so it waits. Members
 * that are silent or make no progress are not waited for.
 */
const isSending = ({ now, role, settings: { electionTimeout } }: State): boolean =>
  role._tag === "Leader"
  && role.progress.some(({ heardAt, sending }) =>
    sending !== undefined && now - heardAt < electionTimeout && now - sending.movedAt < patience * electionTimeout
  )

/** For how many election timeouts a member may make no progress. */
const patience = 4

const isWitness = ({ id, log }: State): boolean => Membership.isWitness(Log.membershipOf(log, id), id)

/** Up to this size a snapshot takes so little time that its size does not matter. */
const smallSnapshot = 1024 * 1024

/**
 * Whether the entries since the last snapshot are as large as the snapshot. After a restart the sizes of older entries
 * are unknown. Then the next snapshot is not put off, or each restart would make the log longer.
 */
const hasOutgrown = ({ handed, log: { sizes }, snapshot: { index, size } }: State): boolean =>
  size <= smallSnapshot || (sizes[0]?.index ?? handed) > index || Sizes.between(sizes, index, handed) >= size

/** Whether a snapshot was requested, or is due by the number of entries or bytes since the last one. */
export const isSnapshotDue = (state: State): boolean => {
  const { handed, log, settings: { snapshotBytes, snapshotEntries }, snapshot, snapshotRequests } = state
  const isAtMultiple = handed > snapshot.index && handed % snapshotEntries === 0 && hasOutgrown(state)
  // A witness has no state machine that stops at each multiple, so it may have passed one.
  const hasPassed = Math.floor(state.applied / snapshotEntries) > Math.floor(snapshot.index / snapshotEntries)
    && isWitness(state)
  return snapshotRequests.length > 0 || isAtMultiple || hasPassed
    || (Sizes.total(log.sizes) >= snapshotBytes
      && Sizes.between(log.sizes, snapshot.index, handed) >= Math.max(snapshotBytes, snapshot.size))
}

/** Takes the next step of a snapshot: starts one that is due, or ends one that is durable. */
export const advanceSnapshot = (state: State): Next | undefined =>
  state.snapshotting === undefined && !isSnapshotDue(state) ? undefined : finishAndStart(state)

/** Asks the state machine for a snapshot as of the last entry that it was given. */
const startSnapshot = (state: State): Next | undefined => {
  if (state.snapshotting !== undefined || !isSnapshotDue(state) || isSending(state)) return undefined
  const isWithout = isWitness(state)
  const index = isWithout ? state.applied : state.handed
  // Nothing is new since the last snapshot, so that one answers the requests, once it is durable.
  const write = index <= state.snapshot.index ? state.durability.issued : undefined
  const snapshotting = { index, requests: state.snapshotRequests, write }
  const begun = { ...state, snapshotting, snapshotRequests: [] }
  if (write !== undefined) return next(begun)
  // A node that has just joined does not know the membership as of that entry, and a snapshot must name it.
  if (Log.membershipAt(state.log, index).members.length === 0) return undefined
  // A witness has no state. Its snapshot only allows it to drop the beginning of the log.
  return isWithout
    ? recordSnapshot(begun, { index, size: 0, checksum: 0 })
    : next(begun, { _tag: "TakeSnapshot", index })
}

/** Answers the requests once the snapshot is current on the disk. */
const awaitDurable = (state: State): Next | undefined => {
  const { durability, snapshotting } = state
  const isDone = snapshotting?.write !== undefined && snapshotting.write <= durability.persisted
  return isDone ? answerRequests(state) : undefined
}

const finishAndStart = flow(awaitDurable, startSnapshot, awaitDurable)

/** Ends the snapshot in progress, and tells its callers which entry the current one covers. */
const answerRequests = (state: State): Next => {
  const { index } = state.snapshot
  const requests = state.snapshotting?.requests ?? []
  const done = requests.map((request): Output => ({ _tag: "SnapshotDone", request, index }))
  return next({ ...state, snapshotting: undefined }, ...done)
}

/** What the state machine reports about a snapshot. Its term and membership are in the log. */
type Taken = Pick<SnapshotTaken, "index" | "size" | "checksum">

/** The snapshot is on the disk. It is ignored if a snapshot from the leader has overtaken it. */
export const onSnapshotTaken = (state: State, taken: SnapshotTaken): Next => {
  const { snapshotting } = state
  const isAwaited = snapshotting?.index === taken.index && snapshotting.write === undefined
  if (!isAwaited) return next(state)
  return taken.isFailed === true ? giveUpSnapshot(state) : recordSnapshot(state, taken)
}

/** Keeps the log as it is. The next snapshot that is due answers the callers of this one. */
const giveUpSnapshot = (state: State): Next => {
  const requests = state.snapshotting?.requests ?? []
  return next({ ...state, snapshotting: undefined, snapshotRequests: [...requests, ...state.snapshotRequests] })
}

/** The boundary after `index`. It names the last change of the members, which the log may no longer hold. */
const boundaryAt = (log: Log.Log, index: Index): Log.Boundary | undefined => {
  const boundary = Log.boundaryAt(log, index)
  if (boundary === undefined || index === log.boundary.index) return boundary
  return { ...boundary, membership: { ...boundary.membership, lastChange: Log.changeIndex(log, index) } }
}

/** Makes the snapshot current and drops the beginning of the log, in one write. */
const recordSnapshot = (state: State, { checksum, index, size }: Taken): Next => {
  const boundary = index > state.snapshot.index ? boundaryAt(state.log, index) : undefined
  const begins = boundaryAt(state.log, firstKept(state, index))
  if (boundary === undefined || begins === undefined) return answerRequests(state)
  const snapshot = { ...boundary, size, checksum }
  const compacted = { ...state, snapshot, log: Log.beginAt(state.log, begins) }
  const [kept, written] = write(compacted, { snapshot, boundary: begins })
  const requests = state.snapshotting?.requests ?? []
  return next({ ...kept, snapshotting: { index, requests, write: written.write } }, written)
}

/**
 * The new boundary of the log: `entriesKept` before the snapshot, or earlier if a follower that keeps up needs more.
 */
const firstKept = (state: State, index: Index): Index => {
  const { entriesKept } = state.settings
  const usual = index - entriesKept
  const oldest = usual - entriesKept
  const needed = isLeader(state)
    ? state.role.progress.filter(({ match, mode }) => mode === "replicate" && match >= oldest).map(({ match }) => match)
    : []
  return Math.max(state.log.boundary.index, Math.min(usual, ...needed))
}
