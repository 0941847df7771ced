/**
 * Writes a released version's cluster with a custom state machine to the folder given as the argument: see
 * `archiveDisks.ts`.
 *
 * Each `machine-…` folder holds three members, a backup, and in `printed.json` the words that each member has returned.
 */
import { writeRuns } from "./runWriter.ts"

writeRuns("StoredMachine.ts", { "machine-stopped": [["snapshot"]], "machine-killed": [[], ["snapshot", "killed"]] })
