/**
 * Runs test files repeatedly in one process, each time with a different removal enabled. Vitest runs this as a test
 * file. `REPEAT` is the path of the plan, which also names the results file.
 */
import { appendFileSync, readFileSync } from "node:fs"
import { afterAll, beforeAll, beforeEach, describe } from "vitest"
import type { Case, Ended, Plan, Result } from "./rounds.ts"
import type { Switches } from "./switches.ts"

const { results, rounds }: Plan = JSON.parse(readFileSync(process.env["REPEAT"] ?? "", "utf8"))
const record = (result: Result): void => appendFileSync(results, `${JSON.stringify(result)}\n`)

const switches: Switches = { removed: undefined, reached: new Set() }
Object.assign(globalThis, { removalSwitches: switches })

/** The removals that have been killed. Their remaining rounds are skipped. */
const killed = new Set<number>()

for (const [index, { only, removed, test }] of rounds.entries()) {
  // Every round has the same name, because a test's full name is its random seed.
  describe("round", async () => {
    const passed: Array<Case> = []
    let failure: Ended["failure"]
    let started = 0
    beforeAll(() => {
      record({ index })
      switches.removed = removed
      switches.reached.clear()
    })
    let running = 0
    beforeEach(({ onTestFinished, skip, task }) => {
      const position = started++
      if (only?.includes(position) === false || (removed !== undefined && killed.has(removed))) skip()
      record({ index })
      const startedAt = performance.now()
      running++
      onTestFinished(() => {
        const seconds = (performance.now() - startedAt) / 1000
        const reached = [...switches.reached]
        // Concurrent tests share the switches that any of them has reached.
        if (--running === 0) switches.reached.clear()
        if (task.result?.state !== "fail") return void passed.push({ position, seconds, reached })
        failure ??= seconds * 1000 >= task.timeout ? "timeout" : "error"
        if (removed !== undefined) killed.add(removed)
      })
    })
    afterAll(() => {
      switches.removed = undefined
      record({ index, passed, failure })
    })
    // A new query string re-evaluates the test file, while its imports stay cached.
    await import(`${test}?round=${index}`)
  })
}
