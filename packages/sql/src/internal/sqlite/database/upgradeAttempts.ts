/** Applies format upgrades, and records a failure so that `formatUpgrade.ts` can back off. */
import type { FormatVersion, LogCommand, Reply } from "../../statements/protocol/statement.ts"
import type { SqliteConnection } from "../connection/sqliteConnection.ts"

export interface FailedUpgrade {
  readonly index: number
  readonly message: string
  /** How long the attempt blocked the writer, in milliseconds. Undefined if an operator skipped it. */
  readonly millis: number | undefined
}

const skipped = { rejection: { errcode: 1, message: "an operator skipped the upgrade" } }

export class UpgradeAttempts {
  /** The last upgrade, if it was rejected or skipped. */
  failed: FailedUpgrade | undefined

  /** Returns the rejection if the database keeps its version. */
  apply(
    connection: SqliteConnection,
    { command, index }: { readonly command: LogCommand; readonly index: number },
    version: FormatVersion,
    now: () => number
  ): Reply | undefined {
    const start = now()
    // A skipped entry of version 2 still upgrades, because old log entries must keep their outcome.
    const isSkipped = version >= 4 && "kind" in command && command.kind === "skip"
    const rejected = isSkipped ? skipped : connection.upgrade(version)
    const millis = isSkipped ? undefined : now() - start
    this.failed = rejected && { index, message: rejected.rejection.message, millis }
    return rejected
  }
}
