/** Regenerates the guide's tables of settings, commands and metrics. Each follows a `<!--generated:NAME-->` line. */
import { Effect } from "effect"
import { readFileSync, writeFileSync } from "node:fs"
import { commandTables } from "./reference/commands.ts"
import { metricTables } from "./reference/metrics.ts"
import { settingTables } from "./reference/settings.ts"
import { fill } from "./reference/tables.ts"

export const pages = Effect.map(
  Effect.all({ configuration: Effect.sync(settingTables), cli: commandTables, metrics: metricTables }),
  (all) =>
    Object.entries(all).map(([name, tables]) => {
      const file = new URL(`../docs/guide/${name}.md`, import.meta.url)
      const current = readFileSync(file, "utf8")
      return { file, current, generated: fill(current, tables) }
    })
)

if (import.meta.main) {
  for (const { file, generated } of await Effect.runPromise(pages)) {
    writeFileSync(file, generated)
  }
}
