/**
 * Writes a released version's service with migration steps to the folder given as the argument: see `archiveDisks.ts`.
 *
 * Each `steps-…` folder holds a sole node, its backups, and in `printed.json` the state that the node has returned.
 */
import { writeRuns } from "./runWriter.ts"

writeRuns("StoredMigrations.ts", {
  // The snapshot and the checkpoint need all steps.
  "steps-unmigrated": [["1", "snapshot"]],
  // The snapshot needs the last steps, and the checkpoint has been through all of them.
  "steps-stopped": [["1", "snapshot"], ["2", "snapshot"], ["3"]],
  // The snapshot has been through all steps, and the log has commands that no checkpoint covers.
  "steps-killed": [["1", "snapshot"], ["2"], ["3", "snapshot", "killed"]]
})
