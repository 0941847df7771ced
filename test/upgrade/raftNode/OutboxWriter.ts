/**
 * Writes a released version's outbox to the folder given as the argument: see `archiveDisks.ts`.
 *
 * Each `outbox-…` folder holds a sole node with its receipts, a backup, and in `printed.json` its last report. The node
 * of `outbox-restored` started from a backup, so its IDs have a floor.
 */
import { writeRuns } from "./runWriter.ts"

writeRuns("StoredOutbox.ts", {
  "outbox-stopped": [["snapshot"]],
  "outbox-killed": [["snapshot", "killed"]],
  "outbox-restored": [["snapshot"], ["restore", "snapshot", "killed"]]
})
