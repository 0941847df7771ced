/**
 * Regenerates the guide's tables of settings, commands and metrics. Each follows a `<!--generated:NAME-->` line, on
 * exactly one page.
 */
import { Effect } from "effect"
import { globSync, readFileSync, writeFileSync } from "node:fs"
import { commandTables } from "./reference/commands.ts"
import { metricTables } from "./reference/metrics.ts"
import { settingTables } from "./reference/settings.ts"
import { fill, misplaced } from "./reference/tables.ts"

const guide = new URL("../docs/guide/", import.meta.url)

export const pages = Effect.gen(function*() {
  const tables = { ...settingTables(), ...yield* commandTables, ...yield* metricTables }
  const texts = new Map(
    globSync("*.md", { cwd: guide }).map((name) => [name, readFileSync(new URL(name, guide), "utf8")])
  )
  const problems = misplaced(texts, tables)
  if (problems.length > 0) return yield* Effect.die(new Error(problems.join("\n")))
  return [...texts].map(([name, current]) => ({
    file: new URL(name, guide),
    current,
    generated: fill(current, tables)
  }))
})

if (import.meta.main) {
  for (const { current, file, generated } of await Effect.runPromise(pages)) {
    if (generated !== current) writeFileSync(file, generated)
  }
}
