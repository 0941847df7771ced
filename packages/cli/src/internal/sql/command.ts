/** The `effect-raft sql` command group. Each subcommand loads its part of `@effect-raft/sql` with `load.ts`. */
import * as Command from "effect/cli/Command"

export const command = Command.make("sql").pipe(
  Command.withShortDescription("Operate the database of @effect-raft/sql"),
  Command.withDescription("For clusters that run @effect-raft/sql, which must be installed alongside the CLI.")
)
