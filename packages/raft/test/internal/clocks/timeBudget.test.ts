import { assert, it } from "@effect/vitest"
import { TimeBudget, WorkMeter } from "../../../src/internal/clocks/timeBudget.ts"

it.each([{ minPeriod: 0, wait: 50_000 }, { minPeriod: 5000, wait: 50_000 }, { minPeriod: 20_000, wait: 150_000 }])(
  "after an idle day, ten runs of 100 ms with a period of at least $minPeriod ms delay the next by $wait ms",
  ({ minPeriod, wait }) => {
    const [budget, day] = [new TimeBudget(), 86_400_000]
    budget.charge(1, 0)
    for (let run = 0; run < 10; run++) budget.charge(100, day, minPeriod)
    assert.strictEqual(budget.exhaustedUntil - day, wait)
  }
)

it("a meter counts each step, but neither the waits between them nor a whole pause of the process", () => {
  let now = 0
  const meter = new WorkMeter({ now: () => now })
  function* work() {
    for (const millis of [1, 2, 60_000]) yield now += millis
    now += 4
  }
  for (const _ of meter.steps(() => (now += 8, work()))) now += 100
  assert.strictEqual(meter.millis, 8 + 1 + 2 + 250 + 4)
})
