/**
 * Tracks which prefix of the log is durable.
 *
 * Writes become durable in issue order, so a completed write implies that all earlier writes are complete. Truncated
 * entries stop counting as durable when the truncation is issued, not when it completes.
 *
 * @stability experimental
 */
import type { Index } from "./LogPosition.ts"

/** The sequence number of a write. */
export type WriteId = number

/** A write that is not yet known to be durable. */
export interface PendingWrite {
  readonly write: WriteId
  /** The last log index after this write. */
  readonly last: Index
  /** The last index that survives this write's truncation, or `everything` if it does not truncate. */
  readonly keeps: Index
}

/** The state of a node's write queue. */
export interface Durability {
  /** The latest issued write. */
  readonly issued: WriteId
  /**
   * The latest write of the term or vote. Messages wait until this write is durable. Otherwise the node could announce
   * a term or vote and then lose it in a crash.
   */
  readonly hardStateWrite: WriteId
  /** All writes up to this one are durable. */
  readonly persisted: WriteId
  readonly pending: ReadonlyArray<PendingWrite>
  /** The last durable entry of the current log. */
  readonly durable: Index
}

/** The `keeps` value of a write that truncates nothing. */
export const everything: Index = Number.MAX_SAFE_INTEGER

/** The initial value after a restart: everything read from disk is durable. */
export const recovered = (last: Index): Durability => ({
  issued: 0,
  hardStateWrite: 0,
  persisted: 0,
  pending: [],
  durable: last
})

/** Records a new write. */
export const issue = (
  durability: Durability,
  write: { readonly last: Index; readonly keeps: Index; readonly hardState: boolean }
): Durability => {
  const id = durability.issued + 1
  const pending = { write: id, last: write.last, keeps: write.keeps }
  return {
    issued: id,
    hardStateWrite: write.hardState ? id : durability.hardStateWrite,
    persisted: durability.persisted,
    // Avoid the slower spread in the usual case, when no other write is pending.
    pending: durability.pending.length === 0 ? [pending] : [...durability.pending, pending],
    durable: Math.min(durability.durable, write.keeps)
  }
}

/** The durable index once `write` completes while later writes are still pending. */
const durableAfter = (pending: ReadonlyArray<PendingWrite>, write: WriteId): Index => {
  let last = 0
  let kept = everything
  for (const each of pending) {
    if (each.write <= write) last = each.last
    else kept = Math.min(kept, each.keeps)
  }
  return Math.min(last, kept)
}

/** Records that all writes up to `write` are durable. */
export const persist = (durability: Durability, write: WriteId): Durability => ({
  issued: durability.issued,
  hardStateWrite: durability.hardStateWrite,
  persisted: write,
  pending: write === durability.issued ? [] : durability.pending.filter((each) => each.write > write),
  durable: Math.max(durability.durable, durableAfter(durability.pending, write))
})

/** The write that makes the log durable up to `index`, or 0 if it already is. */
export const writeCovering = (durability: Durability, index: Index): WriteId => {
  if (index <= durability.durable) return 0
  for (const each of durability.pending) {
    if (durableAfter(durability.pending, each.write) >= index) return each.write
  }
  return durability.issued
}
