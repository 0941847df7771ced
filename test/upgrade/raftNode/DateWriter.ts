/**
 * Writes a released version's service with dates to the folder given as the argument: see `archiveDisks.ts`.
 *
 * Each `dates-…` folder holds a sole node, and in `printed.json` the lots that the node has returned.
 */
import { writeRuns } from "./runWriter.ts"

writeRuns("StoredDates.ts", {
  // The snapshot needs the migration.
  "dates-unmigrated": [["1", "snapshot"]],
  // The log has commands and deadlines that no checkpoint covers.
  "dates-killed": [["1", "snapshot"], ["2", "snapshot"], ["3", "killed"]],
  // The snapshot names the second version.
  "dates-stopped": [["1", "snapshot"], ["2"], ["3", "snapshot"]]
})
