/** The simulation of whole nodes detects planted bugs. */
import { assert, describe, it } from "@effect/vitest"
import { broken, knownSeeds, targetedFaults } from "./Broken.ts"
import * as Plan from "./Plan.ts"
import { isViolation, run } from "./Run.ts"
import { correct, type Variant } from "./Variant.ts"

/** The plan for a planted bug: its targeted plan if it has one, otherwise a random plan. */
const planFor = (name: string, seed: number): Plan.Plan => {
  if (name === "a witness gets ahead of the follower") return Plan.drawLoss(seed)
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

describe("a planted bug", () => {
  it.each(Object.entries(broken))("is detected: %s", (name, variant) => {
    const seed = findSeed(name, variant)
    if (seed === undefined) return assert.fail("no seed exposed the bug")
    // The same plan must pass without the bug.
    const report = run(planFor(name, seed), correct)
    assert.strictEqual(report.verdict, "good")
  })
})
