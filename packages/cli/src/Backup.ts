/**
 * `effect-raft backup` for the directory of a node.
 *
 * @since 0.1.0
 */
import * as Command from "effect/cli/Command"
import * as Backup from "./internal/backup/backup.ts"

const { ask, directory } = Backup.parameters

/**
 * @deprecated `Program.command` has a `backup` that also reads from a running cluster.
 * @category commands
 * @since 0.1.0
 */
export const command = Command.make(
  "backup",
  { directory, file: Backup.file, ask },
  ({ ask, directory, file }) => Backup.ofDirectory(directory, ask, { pattern: file, keep: undefined })
)
