/**
 * Crashes whole nodes at every point of a short run: between any two disk calls, and between any two scheduler steps.
 *
 * `wholenode.search.test.ts` picks crash points at random, while this test enumerates them. All runs are identical up
 * to the crash.
 */
import { assert, describe, it } from "@effect/vitest"
import * as Seeds from "../fixtures/Seeds.ts"
import { broken } from "./Broken.ts"
import * as Plan from "./Plan.ts"
import { isViolation, type Report, run } from "./Run.ts"
import type { Variant } from "./Variant.ts"

const seedVariable = process.env["SEED"]

/** Only a run with a seed, as in `pnpm torture`, tests every call. */
const stride = Seeds.amount(15, 1, 45)

/** With the default seed, n1 becomes the leader, rolls WAL segments and takes snapshots. */
const short = `seed ${
  seedVariable ?? 13
} nodes 3 spares 0 clients 2 until 1000 latency 0 segment 5000 snapshots 10 kept 1 chunk 200 request 300`

const withFault = (fault: string, variant?: Variant): Report => run(Plan.parse(`${short}\n${fault}`), variant)

const assertSafe = (fault: string): void => {
  const report = withFault(fault)
  if (!isViolation(report)) return
  assert.fail(`${report.verdict}: ${report.why}\n\nfor pnpm simulate --plan:\n\n${short}\n${fault}`)
}

describe("a one-second run", () => {
  const { calls, checked, trace } = run(Plan.parse(short))

  it.skipIf(seedVariable !== undefined)("covers an election, commands and disk calls", () => {
    assert.isTrue(trace.some((line) => /n1: .*n1@1 leader/.test(line)))
    assert.isAbove(checked["applied"] ?? 0, 80)
    assert.isAbove(calls["n1"] ?? 0, 150)
  })

  it.each(["n1", "n2"])("survives a power loss before any disk call of %s", (id) => {
    for (let call = 0; call <= (calls[id] ?? 0); call += stride) assertSafe(`at 0 crash ${id} ${call} for 100`)
  })

  it.each(["n1", "n2"])("survives a kill of %s at any scheduler step", (id) => {
    for (let step = 0; step < 60; step += Seeds.amount(6, 1, 18)) {
      assertSafe(`at 800 kill ${id} ${step} for 100`)
    }
  })

  it.skipIf(seedVariable !== undefined)("loses data if fsync is disabled", () => {
    const variant = broken["fsync is skipped"]
    const faults = Array.from({ length: 20 }, (_, index) => `at 0 crash n1 ${index * 10} for 100`)
    const found = faults.values().filter((fault) => isViolation(withFault(fault, variant)))
    assert.lengthOf(found.take(6).toArray(), 6)
  })
})
