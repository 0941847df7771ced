/**
 * Writes a released version's crashed background work to the folder given as the argument: see `archiveDisks.ts`.
 *
 * `crashed-cron` and `crashed-outbox` each hold a sole node, and in `inputs.txt` the input of each run that killed it.
 */
import { appendFileSync } from "node:fs"
import { join } from "node:path"
import { runWriter } from "./runWriter.ts"

const [target = ""] = process.argv.slice(2)

/** These leave exactly one attempt. */
const crashes = { cron: 5, outbox: 9 }

for (const [kind, count] of Object.entries(crashes)) {
  const folder = join(target, `crashed-${kind}`)
  for (let crash = 0; crash < count; crash++) {
    appendFileSync(join(folder, "inputs.txt"), runWriter(folder, ["CrashingWork.ts", kind, "--past"], "SIGKILL"))
  }
}
