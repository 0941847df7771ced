/**
 * Inspects the directory or the database of a node: shows its contents and checks every checksum. It recognises whether
 * `FileStorage` or `SqliteStorage` wrote the data.
 *
 * An inspection changes nothing and ignores the lock, so it may run while the node is running. Tests and benchmarks can
 * end with one:
 *
 * ```ts
 * const report = yield* Inspection.inspect("data/n1")
 * assert.deepStrictEqual(report.damage, [])
 * ```
 *
 * @since 0.1.0
 */
import { Log, type Membership, type State } from "effect-raft/engine"
import type { Identity, StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import { resolve } from "node:path"
import * as InterruptedRestore from "./internal/backup/interruptedRestore.ts"
import * as Inspect from "./internal/inspection/inspect.ts"
import { type InspectionResult, isDamage, type NotAStorage } from "./internal/inspection/inspectionResult.ts"

export { NotAStorage } from "./internal/inspection/inspectionResult.ts"

/**
 * Consecutive entries, both ends included, with the terms of the first and the last one.
 *
 * @category models
 * @since 0.1.0
 */
export interface Range {
  readonly first: number
  readonly last: number
  readonly firstTerm: number
  readonly lastTerm: number
}

/**
 * A file of the log, or the database that contains it.
 *
 * @category models
 * @since 0.1.0
 */
export interface LogFile {
  readonly name: string
  readonly bytes: number
  /** The version of the file's format. */
  readonly format: number
  /** The entries of the log that are in this file. Undefined if there are none, or if the file cannot be read. */
  readonly entries: Range | undefined
}

/**
 * Damage, and what it means for the node.
 *
 * - `Lost`: the end of the log is lost from `offset` on, up to a known entry. The node starts, and a leader sends it
 *   the lost entries. Until then it does not vote.
 * - `Refused`: the node does not start.
 * - `Snapshot`: a part of the snapshot is lost. The node stops when it reads that part, which is at its next start.
 * - `Hidden`: pages of a database are damaged that a node does not read at its start. It stops when it reads them.
 *
 * @category models
 * @since 0.1.0
 */
export type Damage =
  | {
    readonly _tag: "Lost"
    readonly path: string
    readonly offset: number
    readonly detail: string
    /** The lost entries. Undefined if only a vote or a boundary was lost. */
    readonly entries: { readonly first: number; readonly last: number } | undefined
  }
  | { readonly _tag: "Refused"; readonly path: string; readonly offset: number; readonly detail: string }
  | { readonly _tag: "Snapshot"; readonly path: string; readonly offset: number; readonly detail: string }
  | { readonly _tag: "Hidden"; readonly path: string; readonly offset: number; readonly detail: string }

/**
 * The result of an inspection. If the log is damaged, it describes the sound part.
 *
 * @category models
 * @since 0.1.0
 */
export interface Report {
  readonly directory: string
  /** The node that the directory belongs to. Undefined if no file can tell. */
  readonly owner: Identity | undefined
  readonly files: ReadonlyArray<LogFile>
  /** The entries in the log. Undefined if there are none. */
  readonly entries: Range | undefined
  readonly hardState: State.HardState
  readonly membership: Membership.Membership
  /** The current snapshot. */
  readonly snapshot: Log.Snapshot | undefined
  /** Whether every block of the snapshot is intact, so that it can be backed up. */
  readonly isSnapshotWhole: boolean
  /**
   * Whether the log ends with an incomplete write. A running write or a crash causes this. It is no damage, because
   * nobody was told that the write succeeded. It is always false for a database, because SQLite ignores incomplete
   * transactions.
   */
  readonly isUnfinished: boolean
  /**
   * Whether a restoration of this storage was interrupted. A node on it waits for a leader; the next restoration
   * replaces it.
   */
  readonly isRestorationInterrupted?: boolean
  /** Empty if everything is sound. */
  readonly damage: ReadonlyArray<Damage>
}

/**
 * Reads the whole directory with little memory. If the directory contains several databases, pass the path of one of
 * them.
 *
 * Fails with `NotAStorage` if no node has stored anything there. Fails with `StorageError` if the data cannot be read
 * for another reason than damage: `UnsupportedFormat`, or `Failed`, for instance because of missing permissions.
 *
 * @category constructors
 * @since 0.1.0
 */
export const inspect = (directory: string): Effect.Effect<Report, NotAStorage | StorageError> =>
  Effect.scoped(Effect.gen(function*() {
    const path = resolve(directory)
    const found = yield* Inspect.inspect(path)
    const { files, hidden, isUnfinished, owner, recovered, snapshots } = found
    const { log, snapshot } = recovered
    const ofSnapshot = yield* snapshotDamage(found)
    const report: Report = {
      directory: path,
      owner,
      files: files.map(({ entries, ...file }) => ({
        ...file,
        entries: entries && rangeOf(log, entries.first, entries.last)
      })),
      entries: rangeOf(log, log.boundary.index + 1, log.last),
      hardState: recovered.hardState,
      membership: Log.membership(log),
      snapshot,
      isSnapshotWhole: snapshot !== undefined && snapshots !== undefined && ofSnapshot.length === 0,
      isUnfinished,
      isRestorationInterrupted: InterruptedRestore.isIn(recovered),
      damage: [
        ...logDamage(found),
        ...ofSnapshot,
        ...hidden.map(({ detail, offset, path }): Damage => ({ _tag: "Hidden", path, offset, detail }))
      ]
    }
    return report
  }))

const rangeOf = (log: Log.Log, first: number, last: number): Range | undefined => {
  const runs = Log.runsBetween(log, first, last)
  const [from, to] = [runs[0], runs.at(-1)]
  return from && to && { first, last, firstTerm: from.term, lastTerm: to.term }
}

const logDamage = ({ lost, recovered, refusals }: InspectionResult): ReadonlyArray<Damage> => {
  const refused = refusals.map((error): Damage => ({ _tag: "Refused", ...placeOf(error) }))
  if (lost === undefined) return refused
  const { detail, offset, path } = lost.found
  const { last } = recovered.log
  const entries = lost.last > last ? { first: last + 1, last: lost.last } : undefined
  return [{ _tag: "Lost", path, offset, detail, entries }, ...refused]
}

const placeOf = ({ reason }: StorageError) => ({
  path: reason.path,
  offset: ("offset" in reason ? reason.offset : undefined) ?? 0,
  detail: reason._tag === "Corrupt" ? reason.detail : reason.message
})

/** The report names at most this many damaged places of a snapshot. */
const maxTold = 10

/** Reads every block of the current snapshot. */
const snapshotDamage = Effect.fnUntraced(
  function*({ blockSize, recovered: { snapshot }, snapshots }: InspectionResult) {
    const found: Array<Damage> = []
    if (snapshot === undefined || snapshots === undefined) return found
    for (let offset = 0; offset < snapshot.size && found.length < maxTold; offset += blockSize) {
      const length = Math.min(blockSize, snapshot.size - offset)
      const reading = yield* Effect.result(snapshots.readSnapshot(snapshot, offset, length))
      if (reading._tag === "Success") continue
      if (!isDamage(reading.failure)) return yield* reading.failure
      found.push({ _tag: "Snapshot", ...placeOf(reading.failure) })
    }
    return found
  }
)
