/** The tables of CLI commands and flags, from what `--help` shows. */
import * as NodeServices from "@effect/platform-node/NodeServices"
import { Effect, Option } from "effect"
import { CliOutput, type HelpDoc } from "effect/cli"
import { run } from "../../packages/cli/src/Program.ts"
import type { Row, Tables } from "./tables.ts"

const connectionFlags = ["nodes", "cluster", "settings"]

const helpOf = Effect.fnUntraced(function*(path: ReadonlyArray<string>) {
  const events: Array<CliOutput.Presenter.Event> = []
  yield* run([...path, "--help"]).pipe(
    Effect.provideService(CliOutput.Presenter, { present: (event) => Effect.sync(() => void events.push(event)) }),
    Effect.provide(NodeServices.layer)
  )
  const [event] = events
  return event?._tag === "Help" ? event.helpDoc : yield* Effect.die(`${path.join(" ")} printed no help`)
})

const flagOf = ({ name }: HelpDoc.FlagDoc): string => `\`--${name}\``

const rowOf = (purpose: string, { flags, usage }: HelpDoc.HelpDoc): Row => {
  const connects = flags.some(({ name }) => name === "nodes")
  const own = flags.filter(({ name }) => !connects || !connectionFlags.includes(name))
  return [`\`${usage.replaceAll(/^effect-raft | <subcommand>| \[flags\]/g, "")}\``, purpose, own.map(flagOf).join(", ")]
}

/** The usage line of `backup` cannot show that a single argument is the file, so each form gets a row. */
const formsOf = (row: Row): ReadonlyArray<Row> => {
  const [usage, , flags = ""] = row
  if (usage !== "`backup <directory> [<file>]`") return [row]
  const without = (names: RegExp) => flags.split(", ").filter((flag) => !names.test(flag)).join(", ")
  return [
    ["`backup <file>`", "Back up a running cluster", without(/--snapshot-url|--allow-diverged|--allow-stale/)],
    ["`backup <directory> <file>`", "Back up a node's data directory", without(/--from/)]
  ]
}

const rowsBelow = (path: ReadonlyArray<string>, parent: HelpDoc.HelpDoc): Effect.Effect<ReadonlyArray<Row>> =>
  Effect.gen(function*() {
    const rows: Array<Row> = []
    for (
      const { description, name, shortDescription } of parent.subcommands?.flatMap(({ commands }) => commands) ?? []
    ) {
      const help = yield* helpOf([...path, name])
      rows.push(...formsOf(rowOf(shortDescription ?? description, help)), ...yield* rowsBelow([...path, name], help))
    }
    return rows
  })

const isForSql = ([usage = ""]: Row): boolean => /^`(sql|compare)\b/.test(usage)

export const commandTables: Effect.Effect<Tables> = Effect.gen(function*() {
  const shared = (yield* helpOf(["status"])).flags.filter(({ name }) => connectionFlags.includes(name))
  const header = ["command", "purpose", "flags"]
  const rows = yield* rowsBelow([], yield* helpOf([]))
  return {
    connection: [
      ["flag", "value", "meaning"],
      ...shared.map((flag) => [flagOf(flag), `\`${flag.type}\``, Option.getOrThrow(flag.description)])
    ],
    commands: [header, ...rows.filter((row) => !isForSql(row))],
    sqlCommands: [header, ...rows.filter(isForSql)]
  } as const
})
