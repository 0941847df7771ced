/**
 * Writes a released version's service with dates to the folder given as the argument: see `archiveDisks.ts`.
 *
 * Each `dates-…` folder holds a sole node, and in `printed.json` the lots that the node has returned.
 */
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { runWriter } from "./runWriter.ts"

const [target = ""] = process.argv.slice(2)

/** The arguments of each run of `StoredDates.ts`. */
const histories = {
  // The snapshot needs the migration.
  unmigrated: [["1", "snapshot"]],
  // The log has commands and deadlines that no checkpoint covers.
  killed: [["1", "snapshot"], ["2", "snapshot"], ["3", "killed"]],
  // The snapshot names the second version.
  stopped: [["1", "snapshot"], ["2"], ["3", "snapshot"]]
}

for (const [name, runs] of Object.entries(histories)) {
  const folder = join(target, `dates-${name}`)
  for (const args of runs) {
    const printed = runWriter(folder, ["StoredDates.ts", ...args, "past"], args.includes("killed") ? "SIGKILL" : 0)
    writeFileSync(join(folder, "printed.json"), printed)
  }
}
