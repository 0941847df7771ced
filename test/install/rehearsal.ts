/** Rehearses with the installed CLI, which must run the project's own Effect and effect-raft. */
import { assert } from "@effect/vitest"
import { mkdtempSync } from "node:fs"
import { join } from "node:path"
import * as Project from "../../packages/cli/test/internal/rehearsal/Project.ts"

type Files = Readonly<Record<string, string>>

const plainFee = (amount: number): Files => ({ "src/fee.ts": `export const fee: number = ${amount}` })

/** Expects no problem for a refactoring, and one for an undeclared edit. `withFee` returns the new sources. */
export const runRehearsal = (project: string, withFee = plainFee): void => {
  const { run, write } = Project.make(mkdtempSync(join(project, "rehearsal-")), ["effect-raft"])
  for (const [amount, code, verdict] of [[5, 0, "Found no problems"], [6, 1, "Found 1 problem"]] as const) {
    write(withFee(amount))
    const { status, stderr, stdout } = run("rehearse v12 src/Shop.ts --directory data")
    assert.strictEqual(status, code, stdout + stderr)
    assert.include(stdout, verdict)
  }
}
