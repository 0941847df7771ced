/**
 * The log's metadata, without payloads.
 *
 * Raft only needs each entry's term and whether it is a membership. The log therefore stores the memberships and one
 * run (a range of entries) per term: a few numbers for millions of entries. Entries up to `boundary` are compacted into
 * a snapshot; only the term and membership at the boundary remain.
 *
 * `last` includes entries whose writes are in flight. `Durability` tracks which are durable.
 */
import type { Index, LogPosition, NodeId, Term } from "./LogPosition.ts"
import { find, isRecorded, type Membership, none as noMembership } from "./membership/Membership.ts"
import * as Sizes from "./Sizes.ts"

/** The consecutive entries of one term, from `start` to the next run or the end of the log. */
export interface Run {
  readonly start: Index
  readonly term: Term
}

/** A membership and its log index. It takes effect as soon as it is appended (§4.1). */
export interface MembershipEntry {
  readonly index: Index
  readonly membership: Membership
}

/** The last compacted entry and the membership at that entry. Its index is 0 before any compaction. */
export interface Boundary {
  readonly index: Index
  readonly term: Term
  readonly membership: Membership
}

/**
 * The metadata of a snapshot that covers all entries up to and including `index`. Nodes may encode the same state
 * differently, so size and checksum identify the exact bytes.
 */
export interface Snapshot extends Boundary {
  readonly size: number
  readonly checksum: number
}

/** The terms, memberships and sizes of a node's log entries. */
export interface Log {
  readonly boundary: Boundary
  /** Ordered by start index and term. The first run starts directly after the boundary. */
  readonly runs: ReadonlyArray<Run>
  /** The membership entries after the boundary, in order. */
  readonly memberships: ReadonlyArray<MembershipEntry>
  readonly last: Index
  /** The entry sizes that the driver has reported. */
  readonly sizes: Sizes.Sizes
}

/** Creates an empty log with an optional initial membership. */
export const empty = (membership: Membership = noMembership): Log => ({
  boundary: { index: 0, term: 0, membership },
  runs: [],
  memberships: [],
  last: 0,
  sizes: Sizes.none
})

/** The placeholder snapshot of a node that has none. */
export const noSnapshot = (membership: Membership = noMembership): Snapshot => ({
  index: 0,
  term: 0,
  membership,
  size: 0,
  checksum: 0
})

/** Whether two snapshots are byte-identical, so that an interrupted transfer of `left` can resume with `right`. */
export const isSameSnapshot = (left: Snapshot, right: Snapshot): boolean =>
  left.index === right.index && left.term === right.term && left.size === right.size && left.checksum === right.checksum

/** The term of the last entry, or of the boundary if the log has no entries. */
export const lastTerm = (log: Log): Term => {
  const run = Sizes.newest(log.runs)
  return run === undefined ? log.boundary.term : run.term
}

/** The position of the last entry, or of the boundary if the log has no entries. */
export const lastPosition = (log: Log): LogPosition => ({ term: lastTerm(log), index: log.last })

/** The array index of the run that contains `index`, or -1 if `index` is at or below the boundary. */
const runAt = (runs: ReadonlyArray<Run>, index: Index): number => {
  let i = runs.length - 1
  while (i >= 0 && (runs[i]?.start ?? 0) > index) i--
  return i
}

/** The term of the entry at `index`. Returns `compacted` below the boundary and `beyond` past the end of the log. */
export const termAt = (log: Log, index: Index): Term | "compacted" | "beyond" => {
  if (index > log.last) return "beyond"
  if (index < log.boundary.index) return "compacted"
  const i = runAt(log.runs, index)
  // Avoid reading `runs[-1]`, which V8 treats as a slow property lookup.
  return i < 0 ? log.boundary.term : log.runs[i]?.term ?? log.boundary.term
}

/** Whether the log has an entry with this index and term (§3.5). */
export const holds = (log: Log, position: LogPosition): boolean => termAt(log, position.index) === position.term

/** The last index with the same term as `index`. */
export const runEnd = (log: Log, index: Index): Index => {
  const following = log.runs[runAt(log.runs, index) + 1]
  return following === undefined ? log.last : following.start - 1
}

/** The log's runs from `from` to `to` inclusive. The first run starts at `from`. */
export const runsBetween = (log: Log, from: Index, to: Index): ReadonlyArray<Run> => {
  if (from > to) return []
  const newest = Sizes.newest(log.runs)
  // Common case: all requested entries are in the latest term.
  if (newest !== undefined && newest.start <= from) return [{ start: from, term: newest.term }]
  const first = runAt(log.runs, from)
  const final = runAt(log.runs, to)
  const runs = log.runs.slice(Math.max(first, 0), final + 1)
  const head = runs[0]
  if (head !== undefined && head.start < from) runs[0] = { start: from, term: head.term }
  return runs
}

/** Slices `runs` from `from` to `to` inclusive. The first run starts at `from`. */
export const sliceRuns = (runs: ReadonlyArray<Run>, from: Index, to: Index): ReadonlyArray<Run> => {
  if (from > to) return []
  const [head] = runs
  const tail = Sizes.newest(runs)
  // Common case: the range covers all runs.
  if (head?.start === from && tail !== undefined && tail.start <= to) return runs
  return runs
    .filter((run, i) => run.start <= to && (runs[i + 1]?.start ?? Number.MAX_SAFE_INTEGER) > from)
    .map((run) => (run.start < from ? { start: from, term: run.term } : run))
}

/** The first index after `after` where the log differs from `runs`, or `last` + 1 if they match up to `last`. */
export const divergence = (log: Log, after: Index, last: Index, runs: ReadonlyArray<Run>): Index => {
  let following = 0
  for (const run of runs) {
    following++
    const end = (runs[following]?.start ?? last + 1) - 1
    let index = Math.max(run.start, after + 1)
    while (index <= end) {
      if (termAt(log, index) !== run.term) return index
      index = runEnd(log, index) + 1
    }
  }
  return last + 1
}

/** Appends the entries of `runs` up to `last`. The first run must start directly after the end of the log. */
export const append = (
  log: Log,
  runs: ReadonlyArray<Run>,
  last: Index,
  memberships: ReadonlyArray<MembershipEntry>,
  bytes = 0
): Log => {
  const isContinued = log.runs.length > 0 && runs[0]?.term === lastTerm(log)
  const newRuns = runs.length - (isContinued ? 1 : 0)
  return {
    boundary: log.boundary,
    runs: newRuns === 0 ? log.runs : [...log.runs, ...runs.slice(-newRuns)],
    memberships: memberships.length === 0 ? log.memberships : [...log.memberships, ...memberships],
    last,
    sizes: Sizes.add(log.sizes, log.last, last, bytes)
  }
}

/** Removes all entries after `index`, including memberships. */
export const truncateAfter = (log: Log, index: Index): Log => ({
  boundary: log.boundary,
  runs: log.runs.filter((run) => run.start <= index),
  memberships: log.memberships.filter((entry) => entry.index <= index),
  last: index,
  sizes: Sizes.truncateAfter(log.sizes, index)
})

/** Compacts the log up to `boundary`, which a snapshot must cover. The boundary may be past the end of the log. */
export const beginAt = (log: Log, boundary: Boundary): Log => ({
  boundary,
  runs: runsBetween(log, boundary.index + 1, log.last),
  memberships: log.memberships.filter((entry) => entry.index > boundary.index),
  last: Math.max(log.last, boundary.index),
  sizes: Sizes.dropUpTo(log.sizes, boundary.index)
})

/** The boundary that results from compacting up to `index`, or `undefined` if the term at `index` is unknown. */
export const boundaryAt = (log: Log, index: Index): Boundary | undefined => {
  const term = termAt(log, index)
  return typeof term === "number" ? keepOrigin(log, { index, term, membership: membershipAt(log, index) }) : undefined
}

/** Copies the log's confirmed cluster ID (`origin`) to a later boundary, so that compaction never loses it. */
export const keepOrigin = <B extends Boundary>({ boundary: { membership } }: Log, later: B): B => {
  const { format, origin } = membership
  if (origin === undefined || later.membership.origin !== undefined) return later
  return { ...later, membership: { ...later.membership, ...(format !== undefined && { format }), origin } }
}

/** The current membership: the last one in the log, committed or not (§4.1). */
export const membership = (log: Log): Membership => Sizes.newest(log.memberships)?.membership ?? log.boundary.membership

/** The index of the current membership, or of the boundary if that entry was compacted. */
export const membershipIndex = (log: Log): Index => Sizes.newest(log.memberships)?.index ?? log.boundary.index

/**
 * Whether a membership entry is an operator's change. Leaders also append memberships that only record disk IDs or set
 * the cluster ID, and these do not count. Nor does the entry from which a joining node learns the initial members.
 */
const isChange = (log: Log, { index, membership }: MembershipEntry): boolean => {
  const before = membershipAt(log, index - 1)
  const isBootstrap = log.boundary.index === 0 && before.members.length === 0 && membership.format !== undefined
  return !isBootstrap && !isRecorded(before, membership)
}

/** The index of the last operator-requested change up to `index`, or 0 if the initial members are unchanged. */
export const changeIndex = (log: Log, index: Index = log.last): Index =>
  log.memberships.findLast((entry) => entry.index <= index && isChange(log, entry))?.index
    ?? log.boundary.membership.lastChange ?? log.boundary.index

/** The membership in effect at `index`, which must not be below the boundary. */
export const membershipAt = (log: Log, index: Index): Membership =>
  log.memberships.findLast((entry) => entry.index <= index)?.membership ?? log.boundary.membership

/** The membership before the current one. */
export const previousMembership = (log: Log): Membership =>
  log.memberships.at(-2)?.membership ?? log.boundary.membership

/**
 * The latest membership that includes `id`: the current membership, or the previous membership if `id` was just
 * removed. The previous membership matters until the removal commits: a removed node may still vote, and a removed
 * witness must still be treated as having no payloads.
 */
export const membershipOf = (log: Log, id: NodeId): Membership => {
  const current = membership(log)
  return find(current, id) === undefined ? previousMembership(log) : current
}

/** The membership entries of a log or message from `from` to `to` inclusive. */
export const membershipsBetween = (
  { memberships }: Pick<Log, "memberships">,
  from: Index,
  to: Index
): ReadonlyArray<MembershipEntry> =>
  memberships.length === 0 ? memberships : memberships.filter(({ index }) => from <= index && index <= to)

/** The maximum number of runs in a conflict hint. */
const maxHint = 16

/** The conflict hint that a follower sends with a rejection: its latest runs up to `index`, oldest first. */
export const hint = (log: Log, index: Index): { readonly last: Index; readonly runs: ReadonlyArray<Run> } => {
  const last = Math.min(index, log.last)
  const i = runAt(log.runs, last)
  return { last, runs: log.runs.slice(Math.max(0, i + 1 - maxHint), i + 1) }
}

/**
 * The last index where this log matches a follower's, according to the follower's `hint`. May be below the boundary.
 * Comparing runs takes one round trip regardless of how many entries differ.
 */
export const agreement = (log: Log, last: Index, runs: ReadonlyArray<Run>): Index => {
  for (let i = runs.length - 1; i >= 0; i--) {
    const run = runs[i]
    if (run === undefined) continue
    const end = Math.min((runs[i + 1]?.start ?? last + 1) - 1, log.last)
    const own = runAt(log.runs, end)
    for (let at = own; at >= 0; at--) {
      const ownRun = log.runs[at]
      if (ownRun === undefined || ownRun.term < run.term) break
      const both = Math.min(end, (log.runs[at + 1]?.start ?? log.last + 1) - 1)
      if (ownRun.term === run.term && both >= Math.max(run.start, ownRun.start)) return both
    }
  }
  const { index, term } = log.boundary
  const atBoundary = runs.findLast((run) => run.start <= index)
  if (last >= index && atBoundary?.term === term) return index
  const oldest = runs[0]
  return Math.min(oldest === undefined ? last : oldest.start - 1, log.last)
}
