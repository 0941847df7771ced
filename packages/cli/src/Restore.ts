/**
 * The `effect-raft restore` subcommand: creates the data directories of a new cluster from a backup.
 *
 * @stability experimental
 * @since 0.1.0
 */
import * as Command from "effect/cli/Command"
import * as Restore from "./internal/backup/restore.ts"

/**
 * The `restore` subcommand. The version in `Program.command` also has the flag `--skip-database-check`.
 *
 * @category commands
 * @since 0.1.0
 */
export const command = Command.make("restore", Restore.flags, (options) => Restore.run(options)).pipe(
  Command.withShortDescription("Restore a backup into a new cluster")
)
