/**
 * Writes the data of 0.13.0 from before and after the seal to the folder given as the argument: see `archiveDisks.ts`.
 *
 * Each `ledger-…` folder holds a sole node, a backup, and in `printed.json` its last report. Only `ledger-finalized`
 * has reached level 5, and its snapshot and the start of its log are still unsealed.
 */
import { writeRuns } from "./runWriter.ts"

writeRuns("StoredLedger.ts", {
  "ledger-stopped": [["level4", "snapshot"]],
  "ledger-killed": [["level4", "snapshot", "killed"]],
  "ledger-finalized": [["level4", "snapshot"], ["level5", "killed"]]
})
