/**
 * Runs test files repeatedly in one process, each time with a different removal enabled. Vitest runs this as a test
 * file. `REPEAT` is the path of the plan, which also names the results file.
 */
import { appendFileSync, readFileSync } from "node:fs"
import { afterAll, beforeAll, beforeEach, describe } from "vitest"
import type { Plan, Result } from "./rounds.ts"
import type { Switches } from "./switches.ts"

const { results, rounds }: Plan = JSON.parse(readFileSync(process.env["REPEAT"] ?? "", "utf8"))
const record = (result: Result): void => appendFileSync(results, `${JSON.stringify(result)}\n`)

const switches: Switches = { removed: undefined, reached: new Set() }
Object.assign(globalThis, { removalSwitches: switches })

/** The removals that have been killed. Their remaining rounds are skipped. */
const killed = new Set<number>()

for (const [index, { removed, test }] of rounds.entries()) {
  describe(`${index}`, async () => {
    let passed = 0
    let failed: string | undefined
    let startedAt = 0
    beforeAll(() => {
      record({ index })
      switches.removed = removed
      switches.reached.clear()
      startedAt = performance.now()
    })
    beforeEach(({ onTestFailed, onTestFinished, skip, task }) => {
      if (failed !== undefined || (removed !== undefined && killed.has(removed))) skip()
      onTestFailed(() => {
        failed ??= task.name
        if (removed !== undefined) killed.add(removed)
      })
      onTestFinished(() => void passed++)
    })
    afterAll(() => {
      switches.removed = undefined
      record({ index, passed, failed, seconds: (performance.now() - startedAt) / 1000, reached: [...switches.reached] })
    })
    // A new query string re-evaluates the test file, while its imports stay cached.
    await import(`${test}?round=${index}`)
  })
}
