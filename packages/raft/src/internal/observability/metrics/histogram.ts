/**
 * Times in milliseconds, sorted into the buckets of a histogram.
 *
 * `Metric.histogram` of Effect looks itself up in a registry for each value. That takes longer than to count the value,
 * and nodes count each write. `metrics.ts` publishes the state.
 */
import { constVoid } from "effect/Function"
import * as Metric from "effect/Metric"

/** Each bucket is twice as wide as the one before, from 50 µs to 13 s. The last one has all longer times. */
const boundaries = Metric.exponentialBoundaries({ start: 0.05, factor: 2, count: 20 })

export class Histogram {
  /** For each boundary, how many times were not longer, but longer than the boundary before. */
  private readonly counts = boundaries.map(() => 0)
  private count = 0
  private sum = 0
  private min = Number.MAX_VALUE
  private max = -Number.MAX_VALUE
  private begin: () => void = constVoid

  /** Calls `begin` with the first value, or at once if there is one. */
  onFirst(begin: () => void): void {
    if (this.count > 0) begin()
    else this.begin = begin
  }

  add(millis: number): void {
    let place = 0
    while (millis > (boundaries[place] ?? Number.POSITIVE_INFINITY)) place++
    this.counts[place] = (this.counts[place] ?? 0) + 1
    this.count++
    this.sum += millis
    if (millis < this.min) this.min = millis
    if (millis > this.max) this.max = millis
    if (this.count === 1) this.begin()
  }

  get state(): Metric.HistogramState {
    const { count, max, min, sum } = this
    let cumulated = 0
    const buckets = boundaries.map((boundary, place): [number, number] => {
      cumulated += this.counts[place] ?? 0
      return [boundary, cumulated]
    })
    return { buckets, count, min, max, sum }
  }

  get inSeconds(): Metric.HistogramState {
    const { buckets, count, max, min, sum } = this.state
    return {
      buckets: buckets.map(([boundary, cumulated]) => [boundary / 1000, cumulated]),
      count,
      min: min / 1000,
      max: max / 1000,
      sum: sum / 1000
    }
  }
}
