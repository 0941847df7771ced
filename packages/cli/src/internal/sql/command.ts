/** The `effect-raft sql` command group. Each subcommand loads its part of `@effect-raft/sql` with `load.ts`. */
import * as Command from "effect/cli/Command"
import * as PointInTime from "./pointInTime.ts"
import * as Transfer from "./transfer.ts"

export const command = Command.make("sql").pipe(
  Command.withShortDescription("Operate the database of @effect-raft/sql"),
  Command.withDescription("For clusters that run @effect-raft/sql, which must be installed alongside the CLI."),
  Command.withSubcommands([
    Transfer.importCommand,
    Transfer.exportCommand,
    PointInTime.logCommand,
    PointInTime.recoverCommand
  ])
)
