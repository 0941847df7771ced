/** The options for how far back point-in-time recovery reaches. */
import * as Millis from "effect-raft/shared/Millis"
import type { Retention } from "effect-raft/StateMachine"
import type * as Duration from "effect/Duration"

export interface Options {
  /**
   * How long a mistake can be undone with point-in-time recovery. The node archives older snapshots and log entries for
   * at least this long, unless `maxArchiveBytes` or the free disk space is exceeded. 0 deletes the archive. Default: 24
   * hours.
   *
   * Only the node's running time counts, so downtime and clock steps expire nothing. Recovery also uses what
   * `entriesKept`, `maxKeptBytes` and `snapshotsKept` retain.
   */
  readonly recoveryWindow?: Duration.Input | undefined
  /**
   * The disk budget for `recoveryWindow`.
   *
   * The previous snapshot and the entries after it are kept even if they are larger. Default: 2 GiB or 8 times the
   * largest archived snapshot, whichever is more.
   *
   * Above the budget, or above 4,096 files, the node deletes its oldest history. The archive exceeds its budget while a
   * snapshot adds to it.
   */
  readonly maxArchiveBytes?: number | undefined
}

/** Throws if an option is invalid. */
export const of = ({ maxArchiveBytes: maxBytes, recoveryWindow = "24 hours" }: Options): Retention => {
  const window = Millis.of(recoveryWindow)
  if (!(window >= 0)) throw new RangeError("recoveryWindow must be a duration of at least 0")
  if (!((maxBytes ?? 0) >= 0)) throw new RangeError(`maxArchiveBytes is ${maxBytes}, but must be at least 0`)
  return { window, maxBytes }
}
