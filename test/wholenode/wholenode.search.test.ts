/**
 * Deterministic simulation of whole nodes with the real driver, file storage and wire format, under power loss, stalls
 * and clock drift. `pnpm simulate` runs more seeds.
 */
import { assert, describe, it } from "@effect/vitest"
import * as Seeds from "../fixtures/Seeds.ts"
import * as Plan from "./Plan.ts"
import { isViolation, type Report, run } from "./Run.ts"
import { shrink } from "./Shrink.ts"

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
  // The first twenty seeds kill named mutants, so the sample has them all.
  it.each([Seeds.keeping([35, 290, 514, 1064, 1555], Seeds.several(20, 20, 20))])(
    "stay safe and recover, seeds %i to …",
    (...group) => {
      for (const seed of group) {
        const report = correctRun(seed)
        if (isViolation(report)) assert.fail(`seed ${seed}: ${report.verdict}: ${describeFailure(report)}`)
      }
    }
  )

  it("elect a leader with every acknowledged command after a machine is lost, and commit on notices", () => {
    const reports = Seeds.several(30, 60, 2).map((seed) => run(Plan.drawLoss(seed)))
    for (const report of reports) {
      if (isViolation(report)) assert.fail(`${report.verdict}: ${describeFailure(report)}`)
      assert.strictEqual(report.checked["disksLost"], 1)
      assert.isAbove(report.checked["vouchingNotices"] ?? 0, 0)
    }
  })

  // The log fits in one segment, because opening another reads it, and that failure stops the leader too early.
  it.each(Seeds.several(2, 20))("stay safe while a leader cannot read what a member needs, seed %i", (seed) => {
    const report = run(Plan.parse(`
      seed ${seed} nodes 3 spares 0 clients 1 until 9000 latency 1 segment 200000 snapshots 1000 kept 30 chunk 200 request 800
      at 1000 stop n3 0 for 4000
      at 2500 stop n1 0 for 50
      at 2500 stop n2 0 for 50
      at 4900 readfails leader 1 for 3000
    `))
    assert.strictEqual(report.verdict, "good", report.why)
    assert.match(report.trace.join("\n"), /could not read its log from entry \d+: .*EIO/)
  })

  it("produce an identical trace from a seed and from its printed plan", () => {
    const reports = Seeds.several(2, 2).map(correctRun)
    for (const report of reports) {
      const again = run(Plan.parse(Plan.print(report.plan)))
      assert.isAbove(report.trace.length, 10)
      assert.strictEqual(again.trace.join("\n"), report.trace.join("\n"))
      assert.strictEqual(again.fingerprint, report.fingerprint)
    }
    assert.strictEqual(new Set(reports.map(({ fingerprint }) => fingerprint)).size, reports.length)
  })
})
