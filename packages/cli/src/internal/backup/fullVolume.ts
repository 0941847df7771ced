/**
 * Makes room on a full backup volume. Older backups are normally deleted after a new one is saved. But a run that
 * cannot check or confirm its backup deletes nothing, and once such runs have filled the volume, no new one fits.
 */
import * as Backup from "@effect-raft/storage/Backup"
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import { tmpdir } from "node:os"
import { isFull } from "../terminal/errno.ts"
import { explain, Failure, type OfBackup } from "../terminal/failure.ts"
import * as FormatUnits from "../terminal/formatUnits.ts"
import * as Output from "../terminal/output.ts"
import * as Retention from "./retention.ts"
import * as RowComparison from "./rowComparison.ts"
import * as Verify from "./verify.ts"

/** The backup with this description did not fit on its volume. */
export class NoRoom extends Data.TaggedError("NoRoom")<{
  readonly description: Backup.Description
  readonly error: OfBackup
}> {}

/** Converts the error of a full disk to `NoRoom`. */
export const detect = (description: Backup.Description) => (error: OfBackup): OfBackup | NoRoom =>
  error._tag === "StorageError" && error.reason._tag === "Failed" && isFull(error.reason.cause)
    ? new NoRoom({ description, error })
    : error

/**
 * Deletes the backups beyond the latest `keep`, all of which the new backup would have replaced. It does so only if the
 * newest backup on the volume passes its check now. Fails with the full disk's error if it deletes nothing.
 */
export const makeRoom = Effect.fnUntraced(
  function*({ description, error }: NoRoom, pattern: string, keep: number, comparison: RowComparison.Comparison) {
    const refuse = (reason: string, advice = "Enlarge the volume, delete files or lower --keep") => {
      const { code, sentence } = explain(error)
      return new Failure({ code: code || 2, sentence: `${sentence}. No backup was deleted: ${reason}. ${advice}` })
    }
    const orRefuse = Effect.mapError(({ message }: { readonly message: string }) => refuse(message))
    const noSurplus = refuse("none has expired")
    const series = yield* orRefuse(Retention.list(pattern, description.cluster))
    const newest = series.at(-1)
    if (newest === undefined || series.length <= keep) return yield* noSurplus
    const verdict = yield* Backup.openWith(newest.file, { reusesBuffer: true }).pipe(
      Effect.flatMap((backup) => Verify.checkDatabase(backup, tmpdir())),
      Effect.scoped,
      orRefuse
    )
    if (verdict.database === "corrupt") return yield* refuse(`${newest.file} is corrupt (${verdict.reason})`)
    if (verdict.database === "unchecked") {
      return yield* refuse(`${newest.file} could not be checked (${verdict.reason})`)
    }
    const relevant = RowComparison.relevantTo(comparison, description, verdict)
    const objection = RowComparison.objectionTo(relevant, description.node)
    if (objection !== undefined) return yield* refuse(objection)
    // Each backup beyond `keep` comes from a run that pruned nothing, so it may be unconfirmed.
    const keepsOldest = RowComparison.keepsOldest(relevant) || series.length - keep >= keep
    const deleted = yield* orRefuse(Retention.prune(pattern, keep, newest.file, { keepsOldest }))
    if (deleted === 0 && keepsOldest) {
      const reason = "the oldest is kept, because the newer ones may be unconfirmed"
      return yield* refuse(reason, "Enlarge the volume or delete files")
    }
    if (deleted === 0) return yield* noSurplus
    yield* Output.say(`The volume was full. Deleted ${FormatUnits.of(deleted, "expired backup", "expired backups")}.`)
  }
)
