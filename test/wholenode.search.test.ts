/**
 * Deterministic simulation of whole nodes with the real driver, file storage and wire format, under power loss, stalls
 * and clock drift. `pnpm simulate` runs more seeds.
 */
import { assert, describe, it } from "@effect/vitest"
import { broken, knownSeeds, targetedFaults } from "./wholenode/Broken.ts"
import * as Plan from "./wholenode/Plan.ts"
import { isViolation, type Report, run } from "./wholenode/Run.ts"
import { shrink } from "./wholenode/Shrink.ts"
import { correct, type Variant } from "./wholenode/Variant.ts"

/** The first of the consecutive seeds. See the testing guide. */
const first = Number(process.env["SEED"] ?? 1)

/** Splits `count` seeds into groups of 20. */
const groups = (count: number): ReadonlyArray<ReadonlyArray<number>> =>
  Array.from({ length: count / 20 }, (_, group) => Array.from({ length: 20 }, (_, index) => first + group * 20 + index))

/** The plan for a planted bug: its targeted plan if it has one, otherwise a random plan. */
const planFor = (name: string, seed: number): Plan.Plan => {
  const lines = targetedFaults[name]
  if (lines === undefined) return Plan.draw(seed)
  const usual =
    "nodes 3 spares 0 clients 6 until 9000 latency 0 segment 20000 snapshots 1000 kept 30 chunk 1000 request 2000"
  return Plan.parse([`seed ${seed} ${usual}`, ...lines].join("\n"))
}

/** Finds a seed that exposes the bug. */
const findSeed = (name: string, variant: Variant): number | undefined =>
  [knownSeeds[name] ?? 1, ...Array.from({ length: 120 }, (_, index) => index + 1)]
    .find((seed) => isViolation(run(planFor(name, seed), variant)))

const cache = new Map<number, Report>()

/** The run of correct nodes with this seed, cached because several tests use it. */
const correctRun = (seed: number): Report => {
  const report = cache.get(seed) ?? run(Plan.draw(seed))
  cache.set(seed, report)
  return report
}

/** Describes a failed run, with the smallest plan that still fails. */
const describeFailure = (report: Report): string => {
  const smallest = shrink(report, 40)
  return `${report.why}\n\nshrunk plan, for pnpm simulate --plan:\n\n${Plan.print(smallest.plan)}\n\n${smallest.why}`
}

describe("whole nodes under injected faults", () => {
  it.each(groups(20))("stay safe and recover, seeds %i to …", (...group) => {
    for (const seed of group) {
      const report = correctRun(seed)
      if (isViolation(report)) assert.fail(`seed ${seed}: ${report.verdict}: ${describeFailure(report)}`)
    }
  })

  it("produce an identical trace from a seed and from its printed plan", () => {
    const reports = [first + 1, first + 2].map(correctRun)
    for (const report of reports) {
      const again = run(Plan.parse(Plan.print(report.plan)))
      assert.isAbove(report.trace.length, 10)
      assert.strictEqual(again.trace.join("\n"), report.trace.join("\n"))
      assert.strictEqual(again.fingerprint, report.fingerprint)
    }
    assert.notStrictEqual(reports[0]?.fingerprint, reports[1]?.fingerprint)
  })
})

describe("a planted bug", () => {
  it.each(Object.entries(broken))("is detected: %s", (name, variant) => {
    const seed = findSeed(name, variant)
    if (seed === undefined) return assert.fail("no seed exposed the bug")
    // The same plan must pass without the bug.
    const report = targetedFaults[name] === undefined ? correctRun(seed) : run(planFor(name, seed), correct)
    assert.strictEqual(report.verdict, "good")
  })
})
