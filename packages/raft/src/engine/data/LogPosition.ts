/**
 * Log positions: an entry's term and index.
 *
 * Two entries with the same position are identical, and so are all entries before them (log matching, §3.5). Of two
 * logs, the one with the higher last term is more up to date. If the terms are equal, the longer log wins (§3.6.1).
 * Comparing only lengths would lose committed entries.
 */

/** A node's ID. Never reused, not even for the same machine with a new disk. */
export type NodeId = string

/** A period with at most one leader (§3.3). 0 before the first election. */
export type Term = number

/**
 * The number of terms per epoch. A forced membership (`LastResort`) starts a new epoch. No election in an earlier epoch
 * can reach the new epoch's terms.
 */
const termsPerEpoch = 2 ** 32

/** The epoch of a term: the number of forced memberships before it. Almost always 0. */
export const epochOf = (term: Term): number => Math.floor(term / termsPerEpoch)

/** The first term of the epoch that follows the epoch of `term`. */
export const nextEpoch = (term: Term): Term => (epochOf(term) + 1) * termsPerEpoch

/** A log index. The first entry has index 1. */
export type Index = number

/** The term and index of an entry. */
export interface LogPosition {
  readonly term: Term
  readonly index: Index
}

/** The position before the first entry, which all logs share. */
export const start: LogPosition = { term: 0, index: 0 }

/** Creates a log position. */
export const make = (term: Term, index: Index): LogPosition => ({ term, index })

/** Whether two positions have the same term and index. */
export const equals = (left: LogPosition, right: LogPosition): boolean =>
  left.term === right.term && left.index === right.index

/** Whether a log that ends at `candidate` is at least as up to date as one that ends at `own` (§3.6.1). */
export const isUpToDate = (candidate: LogPosition, own: LogPosition): boolean =>
  candidate.term !== own.term ? candidate.term > own.term : candidate.index >= own.index
