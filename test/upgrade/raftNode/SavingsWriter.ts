/**
 * Writes a released version's cluster whose custom state machine has `disk` to the folder given as the argument: see
 * `archiveDisks.ts`.
 *
 * Each `savings-…` folder holds three members with their state files, and in `printed.json` each member's account.
 */
import { writeRuns } from "./runWriter.ts"

writeRuns("StoredSavings.ts", {
  "savings-idle": [["deposit"], ["snapshot"]],
  "savings-killed": [["deposit"], ["snapshot", "deposit", "killed"]]
})
