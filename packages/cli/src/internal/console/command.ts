/** The console: `effect-raft sql` without a subcommand. */
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { createReadStream } from "node:fs"
import * as Connect from "../connection/connect.ts"
import * as Timeout from "../connection/timeout.ts"
import * as Paths from "../flags/paths.ts"
import { toggle } from "../flags/toggle.ts"
import { nothingChanged } from "../terminal/failure.ts"
import * as Output from "../terminal/output.ts"
import * as DataMembers from "./dataMembers.ts"
import { Runner } from "./runner.ts"
import * as Script from "./script.ts"
import * as ScriptText from "./scriptText.ts"
import * as Shell from "./shell.ts"
import { Streams } from "./streams.ts"

const parameters = {
  sql: Argument.String("sql").pipe(
    Argument.withDescription("Statements to run (default: standard input, or a shell on a terminal)"),
    Argument.optional
  ),
  file: Paths.flag("file").pipe(Flag.withMetavar("FILE"), Flag.withDescription("Script to run"), Flag.optional),
  write: toggle("write", "Allow statements that change the database"),
  json: Output.flag,
  csv: toggle("csv", "Print the result as CSV"),
  from: Flag.String("from").pipe(
    Flag.withMetavar("ID"),
    Flag.withDescription("The only member to use (default: any, with failover)"),
    Flag.optional
  ),
  stale: toggle("stale", "Read a member's own copy, which needs no quorum and may be behind"),
  timeout: Timeout.flag("Time limit of each statement"),
  ...Connect.flags
}

/** Returns the script, or undefined for a shell. */
const scriptOf = Effect.fnUntraced(function*(sql: Option.Option<string>, file: Option.Option<string>) {
  if (Option.isSome(sql)) {
    if (Option.isSome(file)) return yield* nothingChanged("pass either statements or --file")
    if (!/^(?:[\w./\\-]+\.sql|(?!(?:vacuum|analyze|reindex)$)[a-z-]+)$/i.test(sql.value)) return sql.value
    return yield* nothingChanged(
      `${sql.value} is not a statement or a subcommand. Pass a script with --file, or see \`effect-raft sql --help\``
    )
  }
  if (Option.isSome(file)) return yield* ScriptText.read(file.value, () => createReadStream(file.value))
  const { input } = yield* Streams
  return input.isTTY === true ? undefined : yield* ScriptText.read("standard input", () => input)
})

export const command = Command.make(
  "sql",
  parameters,
  Effect.fnUntraced(function*({ csv, file, from, json, sql, stale, timeout, write, ...connection }) {
    if (json && csv) return yield* nothingChanged("pass either --json or --csv")
    const limit = yield* Timeout.readPositive(timeout)
    const SqlOperator = yield* DataMembers.loadSqlOperator
    const script = yield* scriptOf(sql, file)
    const steps = script === undefined ? undefined : yield* Script.plan(script, SqlOperator)
    const streams = yield* Streams
    const use = Effect.fnUntraced(function*(cluster: Connect.Cluster) {
      const nodes = yield* DataMembers.find(cluster, Option.getOrUndefined(from))
      const consistency = stale ? "stale" : "linearizable"
      const options = { nodes, mayWrite: write, guardsCascades: write, consistency } as const
      const session = yield* SqlOperator.session(cluster.operator, options)
      const runner = new Runner(session, json ? "json" : csv ? "csv" : "table", streams.output)
      if (steps !== undefined) return yield* Script.run(runner, steps)
      yield* Output.complain(`Connected to ${cluster.name}, ${write ? "with writes" : "read-only"}. See .help`)
      yield* Shell.run(runner, streams, SqlOperator, { name: Output.withoutControls(cluster.name), mayWrite: write })
    })
    yield* Effect.provideService(Connect.using(connection, use), SqlOperator.StatementTimeout, limit)
  })
)
