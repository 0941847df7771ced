/** The share of time that admission checks take. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { InlineReads } from "../../../../../src/internal/member/replica/inline/inlineReads.ts"
import { failed, type Verdict } from "../../../../../src/internal/sqlite/readers/admission.ts"

/** Repeats a query whose verdict is invalidated immediately. Each check takes `millis`. */
const shareOfChecks = (millis: number, verdict: Verdict): number => {
  let [now, checks] = [0, 0]
  const inline: InlineReads = new InlineReads({
    connection: { close: () => {}, forget: () => {}, isOpen: false, run: () => undefined },
    health: { isConfirmed: () => true },
    judge: () =>
      Effect.sync(() => {
        now += millis
        checks++
        inline.invalidate()
        return verdict
      }),
    fork: Effect.runSync,
    now: () => now
  })
  for (let query = 0; query < 4000; query++) {
    inline.observe({ sql: "SELECT 1", params: [], form: "raw", bigints: false, at: 0, seed: "" }, { rows: [] })
    now += millis / 10
  }
  return checks * millis / now
}

it.each([2, 100, 4000])("scans of %d ms take a twentieth of the time", (scanMillis) => {
  assert.closeTo(shareOfChecks(scanMillis, { isAdmitted: true, measured: new Map(), scanMillis }), 0.05, 0.005)
})

it("scans that time out take a twentieth of the time", () => {
  assert.closeTo(shareOfChecks(30_000, failed), 0.05, 0.005)
})
