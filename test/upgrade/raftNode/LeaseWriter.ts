/**
 * Writes a released version's leases to the folder given as the argument: see `archiveDisks.ts`.
 *
 * Each `leases-…` folder holds a sole node with its receipts, a backup, and in `printed.json` its last report. The node
 * of `leases-restored` started from a backup, so its tokens have a floor.
 */
import { writeRuns } from "./runWriter.ts"

writeRuns("StoredLeases.ts", {
  "leases-killed": [["snapshot", "killed"]],
  "leases-restored": [["snapshot"], ["restore", "snapshot", "killed"]]
})
