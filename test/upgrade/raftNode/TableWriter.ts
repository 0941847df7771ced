/**
 * Writes a released version's tables to the folder given as the argument: see `archiveDisks.ts`.
 *
 * Each `tables-…` folder holds a sole node, and in `printed.json` the rows that the node has returned.
 */
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { runWriter } from "./runWriter.ts"

const [target = ""] = process.argv.slice(2)

for (const task of ["stopped", "killed", "custom"]) {
  const folder = join(target, `tables-${task}`)
  const printed = runWriter(folder, ["StoredTables.ts", task], task === "killed" ? "SIGKILL" : 0)
  writeFileSync(join(folder, "printed.json"), printed)
}
