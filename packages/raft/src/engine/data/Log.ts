/**
 * The log without its payloads.
 *
 * Raft's rules ask two things of an entry: its term, and whether it is a membership. So the log consists of runs, one
 * for the entries of each term, and the memberships: a few numbers for millions of entries. A snapshot covers the
 * entries up to `boundary`. The log no longer holds them, but still knows the term and the membership at the boundary.
 *
 * `last` includes entries that are still being written. `Durability` knows which ones are durable.
 */
import type { Index, LogPosition, NodeId, Term } from "./LogPosition.ts"
import { find, isRecorded, type Membership, none as noMembership } from "./membership/Membership.ts"
import * as Sizes from "./Sizes.ts"

/** The entries of one term: from `start` up to the next run, or to the end of the log. */
export interface Run {
  readonly start: Index
  readonly term: Term
}

/** A membership and its entry. It is in force as soon as the entry is in the log (§4.1). */
export interface MembershipEntry {
  readonly index: Index
  readonly membership: Membership
}

/**
 * The entry before the first one that the log holds, and the membership in force there. At the very start, the index is
 * 0.
 */
export interface Boundary {
  readonly index: Index
  readonly term: Term
  readonly membership: Membership
}

/**
 * A snapshot covers all entries up to and including `index`. Nodes may encode the same state in different bytes, so
 * size and checksum identify the bytes.
 */
export interface Snapshot extends Boundary {
  readonly size: number
  readonly checksum: number
}

export interface Log {
  readonly boundary: Boundary
  /** In order of start and of term. The first run starts right after the boundary. */
  readonly runs: ReadonlyArray<Run>
  /** The memberships among the entries after the boundary, in order. */
  readonly memberships: ReadonlyArray<MembershipEntry>
  readonly last: Index
  /** The sizes of the entries, as far as the driver has told them. */
  readonly sizes: Sizes.Sizes
}

export const empty = (membership: Membership = noMembership): Log => ({
  boundary: { index: 0, term: 0, membership },
  runs: [],
  memberships: [],
  last: 0,
  sizes: Sizes.none
})

/** Stands for the snapshot of a node that has none. */
export const noSnapshot = (membership: Membership = noMembership): Snapshot => ({
  index: 0,
  term: 0,
  membership,
  size: 0,
  checksum: 0
})

/** Whether two snapshots consist of the same bytes, so that a transfer of one can continue with the other. */
export const isSameSnapshot = (left: Snapshot, right: Snapshot): boolean =>
  left.index === right.index && left.term === right.term && left.size === right.size && left.checksum === right.checksum

/** The term of the last entry, or the boundary's when there is none. */
export const lastTerm = (log: Log): Term => {
  const run = Sizes.newest(log.runs)
  return run === undefined ? log.boundary.term : run.term
}

export const lastPosition = (log: Log): LogPosition => ({ term: lastTerm(log), index: log.last })

/** The place in the list of the run that holds `index`; -1 if `index` is at or below the boundary. */
const runAt = (runs: ReadonlyArray<Run>, index: Index): number => {
  let place = runs.length - 1
  while (place >= 0 && (runs[place]?.start ?? 0) > index) place--
  return place
}

/** The term of the entry at `index`; `compacted` below the boundary, and `beyond` after the end of the log. */
export const termAt = (log: Log, index: Index): Term | "compacted" | "beyond" => {
  if (index > log.last) return "beyond"
  if (index < log.boundary.index) return "compacted"
  const place = runAt(log.runs, index)
  // Reading index -1 of an array is slow: V8 looks for a property of that name.
  return place < 0 ? log.boundary.term : log.runs[place]?.term ?? log.boundary.term
}

/** Whether the log holds an entry at exactly this position (§3.5). */
export const holds = (log: Log, position: LogPosition): boolean => termAt(log, position.index) === position.term

/** The last index that carries the same term as `index` does. */
export const runEnd = (log: Log, index: Index): Index => {
  const following = log.runs[runAt(log.runs, index) + 1]
  return following === undefined ? log.last : following.start - 1
}

/** The runs of the entries from `from` to `to`, both included. The first one starts at `from`. */
export const runsBetween = (log: Log, from: Index, to: Index): ReadonlyArray<Run> => {
  if (from > to) return []
  const newest = Sizes.newest(log.runs)
  // Nearly always, new entries are of one term.
  if (newest !== undefined && newest.start <= from) return [{ start: from, term: newest.term }]
  const first = runAt(log.runs, from)
  const final = runAt(log.runs, to)
  const runs = log.runs.slice(Math.max(first, 0), final + 1)
  const head = runs[0]
  if (head !== undefined && head.start < from) runs[0] = { start: from, term: head.term }
  return runs
}

/** The part of `runs` from `from` to `to`, both included. The first run starts at `from`. */
export const sliceRuns = (runs: ReadonlyArray<Run>, from: Index, to: Index): ReadonlyArray<Run> => {
  if (from > to) return []
  const [head] = runs
  const tail = Sizes.newest(runs)
  // Nearly always, this is all of them.
  if (head?.start === from && tail !== undefined && tail.start <= to) return runs
  return runs
    .filter((run, place) => run.start <= to && (runs[place + 1]?.start ?? Number.MAX_SAFE_INTEGER) > from)
    .map((run) => (run.start < from ? { start: from, term: run.term } : run))
}

/** The first index after `after` at which the log differs from `runs`; `last` + 1 if it agrees up to `last`. */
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

/** Appends the entries of `runs`, up to `last`. The first run must start right after the end of the log. */
export const append = (
  log: Log,
  runs: ReadonlyArray<Run>,
  last: Index,
  memberships: ReadonlyArray<MembershipEntry>,
  bytes = 0
): Log => {
  const isContinued = log.runs.length > 0 && runs[0]?.term === lastTerm(log)
  const begun = runs.length - (isContinued ? 1 : 0)
  return {
    boundary: log.boundary,
    runs: begun === 0 ? log.runs : [...log.runs, ...runs.slice(-begun)],
    memberships: memberships.length === 0 ? log.memberships : [...log.memberships, ...memberships],
    last,
    sizes: Sizes.add(log.sizes, log.last, last, bytes)
  }
}

/** Removes all entries after `index`, and the memberships among them. */
export const truncateAfter = (log: Log, index: Index): Log => ({
  boundary: log.boundary,
  runs: log.runs.filter((run) => run.start <= index),
  memberships: log.memberships.filter((entry) => entry.index <= index),
  last: index,
  sizes: Sizes.truncateAfter(log.sizes, index)
})

/** Removes all entries up to `boundary`, which a snapshot covers. The boundary may lie after the end of the log. */
export const beginAt = (log: Log, boundary: Boundary): Log => ({
  boundary,
  runs: runsBetween(log, boundary.index + 1, log.last),
  memberships: log.memberships.filter((entry) => entry.index > boundary.index),
  last: Math.max(log.last, boundary.index),
  sizes: Sizes.dropUpTo(log.sizes, boundary.index)
})

/** The boundary for a log that begins after `index`; undefined if this log does not know the term there. */
export const boundaryAt = (log: Log, index: Index): Boundary | undefined => {
  const term = termAt(log, index)
  return typeof term === "number" ? keepOrigin(log, { index, term, membership: membershipAt(log, index) }) : undefined
}

/**
 * A later boundary of the same log, with the origin that this one has: a node that has confirmed it never forgets it.
 */
export const keepOrigin = <B extends Boundary>({ boundary: { membership } }: Log, later: B): B => {
  const { format, origin } = membership
  if (origin === undefined || later.membership.origin !== undefined) return later
  return { ...later, membership: { ...later.membership, ...(format !== undefined && { format }), origin } }
}

/** The membership in force: the last one in the log, whether committed or not (§4.1). */
export const membership = (log: Log): Membership => Sizes.newest(log.memberships)?.membership ?? log.boundary.membership

/** The entry with the membership in force; the boundary if it is older than the log. */
export const membershipIndex = (log: Log): Index => Sizes.newest(log.memberships)?.index ?? log.boundary.index

/**
 * Whether an operator has asked for a membership. Leaders also add entries that only record the disks of the members,
 * and one that names the cluster. A node that was not told the founders learns of them by that one.
 */
const isChange = (log: Log, { index, membership }: MembershipEntry): boolean => {
  const before = membershipAt(log, index - 1)
  const isFounding = log.boundary.index === 0 && before.members.length === 0 && membership.format !== undefined
  return !isFounding && !isRecorded(before, membership)
}

/**
 * The entry with the last change that an operator asked for, up to `index`; 0 if the founders are still the members.
 */
export const changeIndex = (log: Log, index: Index = log.last): Index =>
  log.memberships.findLast((entry) => entry.index <= index && isChange(log, entry))?.index
    ?? log.boundary.membership.lastChange ?? log.boundary.index

/** The membership in force at the entry `index`, which must not be below the boundary. */
export const membershipAt = (log: Log, index: Index): Membership =>
  log.memberships.findLast((entry) => entry.index <= index)?.membership ?? log.boundary.membership

/** The membership before the one in force. */
export const previousMembership = (log: Log): Membership =>
  log.memberships.at(-2)?.membership ?? log.boundary.membership

/**
 * The newest membership that describes `id`: the one in force, or the one before it if `id` has just been removed.
 * Until its removal is committed, a removed node may still vote, and a removed witness still has no payloads.
 */
export const membershipOf = (log: Log, id: NodeId): Membership => {
  const current = membership(log)
  return find(current, id) === undefined ? previousMembership(log) : current
}

/** The memberships among the entries from `from` to `to` of a log or a message. */
export const membershipsBetween = (
  { memberships }: Pick<Log, "memberships">,
  from: Index,
  to: Index
): ReadonlyArray<MembershipEntry> =>
  memberships.length === 0 ? memberships : memberships.filter(({ index }) => from <= index && index <= to)

/** How many runs a refusal contains at most. */
const maxHint = 16

/** What a follower tells of its log when it refuses entries: its newest runs up to `index`, oldest first. */
export const hint = (log: Log, index: Index): { readonly last: Index; readonly runs: ReadonlyArray<Run> } => {
  const last = Math.min(index, log.last)
  const place = runAt(log.runs, last)
  return { last, runs: log.runs.slice(Math.max(0, place + 1 - maxHint), place + 1) }
}

/**
 * The last index at which this log agrees with a follower's, going by the runs that the follower told (`hint`). It may
 * lie below the boundary. Comparing runs takes one exchange of messages, however many entries differ.
 */
export const agreement = (log: Log, last: Index, runs: ReadonlyArray<Run>): Index => {
  for (let place = runs.length - 1; place >= 0; place--) {
    const run = runs[place]
    if (run === undefined) continue
    const end = Math.min((runs[place + 1]?.start ?? last + 1) - 1, log.last)
    const own = runAt(log.runs, end)
    for (let at = own; at >= 0; at--) {
      const mine = log.runs[at]
      if (mine === undefined || mine.term < run.term) break
      const both = Math.min(end, (log.runs[at + 1]?.start ?? log.last + 1) - 1)
      if (mine.term === run.term && both >= Math.max(run.start, mine.start)) return both
    }
  }
  const { index, term } = log.boundary
  const atBoundary = runs.findLast((run) => run.start <= index)
  if (last >= index && atBoundary?.term === term) return index
  const oldest = runs[0]
  return Math.min(oldest === undefined ? last : oldest.start - 1, log.last)
}
