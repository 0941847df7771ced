/**
 * The `effect-raft backup` subcommand, limited to a node's data directory.
 *
 * @stability experimental
 * @since 0.1.0
 */
import * as Command from "effect/cli/Command"
import * as Option from "effect/Option"
import * as Backup from "./internal/backup/backup.ts"

const { ask, directory, snapshotUrl } = Backup.parameters

/**
 * The `backup` subcommand for a local data directory.
 *
 * @deprecated Use the `backup` subcommand of `Program.command`, which can also read from a running cluster.
 * @category commands
 * @since 0.1.0
 */
export const command = Command.make(
  "backup",
  { directory, file: Backup.file, ask, snapshotUrl },
  ({ ask, directory, file, snapshotUrl }) =>
    Backup.fromDirectory(directory, Option.firstSomeOf([snapshotUrl, ask]), { pattern: file, keep: undefined })
)
