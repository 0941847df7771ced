/** Compares the node's histogram with Effect's. */
import { assert, it } from "@effect/vitest"
import { Effect, Metric } from "effect"
import { Histogram } from "../../src/shared/Histogram.ts"

it.effect("durations are counted as Effect's histogram counts them", () =>
  Effect.gen(function*() {
    const durations = new Histogram()
    const boundaries = Metric.exponentialBoundaries({ start: 0.05, factor: 2, count: 20 })
    const histogram = Metric.histogram("durations", { boundaries })
    assert.deepStrictEqual(durations.state, yield* Metric.value(histogram))

    for (const millis of [0, 0.05, 0.051, 0.1, 0.4, 0.41, 7, 20_000, 60_000]) {
      durations.add(millis)
      yield* Metric.update(histogram, millis)
    }
    assert.deepStrictEqual(durations.state, yield* Metric.value(histogram))
  }).pipe(Effect.provideService(Metric.MetricRegistry, new Map())))
