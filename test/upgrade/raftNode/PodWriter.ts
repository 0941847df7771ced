/**
 * Writes a released version's cluster with SQL and automatic membership to the folder given as the argument: see
 * `archiveDisks.ts`.
 *
 * Each `healed-…` folder holds three volumes, a replaced volume, two backups, and in `printed.json` what each pod has
 * reported.
 */
import { writeRuns } from "./runWriter.ts"

writeRuns("StoredPods.ts", { "healed-stopped": [["replace"]], "healed-killed": [["replace", "killed"]] })
