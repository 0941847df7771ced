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

/** An effect-raft result divided by the same result of another subject. */
export interface Ratio extends Spread {
  readonly what: string
  readonly unit: string
  readonly against: string
}

export interface Row extends Spread {
  readonly contestant: string
  readonly what: string
  readonly unit: string
}

/** The subject that the others are compared with. */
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

/** The ratios of effect-raft to each other subject, from the rounds in which both were measured. */
export const ratios = (samples: ReadonlyArray<Sample>): ReadonlyArray<Ratio> => {
  const own = samples.filter(({ contestant }) => contestant === ours)
  const quotients = samples.flatMap((other) => {
    const match = own.find(({ round, unit, what }) =>
      round === other.round && what === other.what && unit === other.unit
    )
    return match === undefined || other.contestant === ours ? [] : [{ ...other, value: match.value / other.value }]
  })
  return rows(quotients).map(({ contestant, ...ratio }) => ({ ...ratio, against: contestant }))
}
