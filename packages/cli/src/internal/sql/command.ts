/** The `effect-raft sql` command group. Each subcommand loads its part of `@effect-raft/sql` with `load.ts`. */
import * as Command from "effect/cli/Command"
import * as Console from "../console/command.ts"
import * as Statements from "../console/statements.ts"
import * as PointInTime from "./pointInTime.ts"
import * as Transfer from "./transfer.ts"

export const command = Console.command.pipe(
  Command.withShortDescription("Query and operate the database of @effect-raft/sql"),
  Command.withDescription(
    "Runs statements, a script or a shell on a cluster's database, read-only unless --write is given. Exit codes: 0 "
      + "success, 1 a write was or may have been committed before the failure, 2 failure (nothing changed)."
  ),
  Command.withExamples([
    { command: "effect-raft sql \"SELECT * FROM accounts\" --csv", description: "Print a table as CSV" },
    { command: "effect-raft sql --write --file fix.sql", description: "Run a script" }
  ]),
  Command.withSubcommands([
    Statements.runningCommand,
    Statements.cancelCommand,
    Transfer.importCommand,
    Transfer.exportCommand,
    PointInTime.logCommand,
    PointInTime.recoverCommand
  ])
)
