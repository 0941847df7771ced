/** Converts time series to SVG paths in a 1000 by 100 view box, which the browser scales. */
import type { Point } from "./Cluster.ts"
import { windowMillis } from "./Sample.ts"

export const width = 1000
export const height = 100

/** The x coordinate of a timestamp. The current time is at the right edge. */
export const xOf = (at: number, now: number): number => width * (1 - (now - at) / windowMillis)

const print = (value: number): string => value.toFixed(1)

/** Maps a value to a fraction of the height, from 0 to 1. */
export type Scale = (value: number) => number

/** A linear scale from 0 to a round number above the largest value. */
export const linear = (largest: number): Scale => (value) => value / roundUp(largest)

/** Rounds up to the next of 1, 2, 5, 10, 20, 50 … */
export const roundUp = (value: number): number => {
  const power = 10 ** Math.floor(Math.log10(Math.max(1, value)))
  return [1, 2, 5, 10].map((step) => step * power).find((step) => step >= value) ?? 10 * power
}

/** A logarithmic scale, so that both 2 ms and 2 s are readable. */
export const logarithmic = (min: number, max: number): Scale => (value) =>
  Math.min(1, Math.max(0, Math.log(value / min) / Math.log(max / min)))

/** Points further apart than this are not joined, because there is no data between them. */
const maxGap = 3500

const runsOf = (points: ReadonlyArray<Point>): ReadonlyArray<ReadonlyArray<Point>> => {
  const runs: Array<Array<Point>> = []
  for (const point of points) {
    const run = runs.at(-1)
    if (run === undefined || point[0] - (run.at(-1)?.[0] ?? 0) > maxGap) runs.push([point])
    else run.push(point)
  }
  return runs
}

export const line = (points: ReadonlyArray<Point>, scale: Scale, now: number): string =>
  runsOf(points).map((run) =>
    run.map(([at, value], i) => `${i === 0 ? "M" : "L"}${print(xOf(at, now))} ${print(height * (1 - scale(value)))}`)
      .join("")
  ).join("")

/** The area under the line. */
export const area = (points: ReadonlyArray<Point>, scale: Scale, now: number): string =>
  runsOf(points).map((run) => {
    const first = run[0]?.[0] ?? now
    const last = run.at(-1)?.[0] ?? now
    return `${line(run, scale, now)}L${print(xOf(last, now))} ${height}L${print(xOf(first, now))} ${height}Z`
  }).join("")
