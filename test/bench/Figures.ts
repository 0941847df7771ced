/**
 * Benchmark statistics: medians and ranges over the rounds, and ratios to other subjects.
 *
 * Subjects are interleaved, and each ratio is computed within one round before the median is taken, so a temporary
 * slowdown of the machine affects both sides.
 */

/** One result of one round, such as 5,000 "writes/s" for "16 clients". */
export interface Sample {
  readonly contestant: string
  readonly round: number
  readonly what: string
  readonly unit: string
  readonly value: number
}

export interface Spread {
  readonly median: number
  readonly low: number
  readonly high: number
}

/** A target for the ratio of an effect-raft result to a reference result. */
export interface Goal {
  readonly what: string
  readonly unit: string
  readonly against: string
  /** The reference result, if it has a different label. */
  readonly reference?: { readonly what: string; readonly unit: string }
  readonly must: number
  readonly aim: number
}

export interface Ratio extends Goal, Spread {
  readonly verdict: "aim reached" | "reached" | "missed"
}

export interface Row extends Spread {
  readonly contestant: string
  readonly what: string
  readonly unit: string
}

/** The subject that every goal applies to. */
export const ours = "effect-raft"

export const spread = (values: ReadonlyArray<number>): Spread => {
  const sorted = [...values].sort((left, right) => left - right)
  const middle = sorted.length / 2
  const upper = sorted[Math.floor(middle)] ?? Number.NaN
  const lower = sorted[Math.ceil(middle) - 1] ?? Number.NaN
  return { median: (lower + upper) / 2, low: sorted[0] ?? Number.NaN, high: sorted.at(-1) ?? Number.NaN }
}

/** One row per measurement, in order of first appearance. */
export const rows = (samples: ReadonlyArray<Sample>): ReadonlyArray<Row> => {
  const groups = Map.groupBy(samples, ({ contestant, unit, what }) => JSON.stringify([contestant, what, unit]))
  return [...groups.values()].flatMap((group) => {
    const [first] = group
    if (first === undefined) return []
    const { contestant, unit, what } = first
    return [{ contestant, what, unit, ...spread(group.map(({ value }) => value)) }]
  })
}

/** Lower is better for times and memory, and higher for everything else. */
export const isLessBetter = (unit: string): boolean => /\b(?:µs|ms|s|[KM]iB)$/.test(unit) && !unit.includes("/")

/** The ratios of effect-raft to the reference, from the rounds in which both were measured. */
export const ratios = (samples: ReadonlyArray<Sample>, goals: ReadonlyArray<Goal>): ReadonlyArray<Ratio> =>
  goals.flatMap((goal) => {
    const of = (contestant: string, { unit, what }: { readonly what: string; readonly unit: string }) =>
      samples.filter((each) => each.contestant === contestant && each.what === what && each.unit === unit)
    const references = of(goal.against, goal.reference ?? goal)
    const values = of(ours, goal).flatMap(({ round, value }) => {
      const other = references.find((each) => each.round === round)
      return other === undefined ? [] : [value / other.value]
    })
    if (values.length === 0) return []
    const all = spread(values)
    const reaches = (bound: number) => isLessBetter(goal.unit) ? all.median <= bound : all.median >= bound
    return [{ ...goal, ...all, verdict: reaches(goal.aim) ? "aim reached" : reaches(goal.must) ? "reached" : "missed" }]
  })
