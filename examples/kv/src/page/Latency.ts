/** A latency histogram with logarithmic buckets, each 9% wide. */

/** Pairs of a bucket index and its request count. */
export type Counts = ReadonlyArray<readonly [bucket: number, count: number]>

const bucketsPerDoubling = 8

/** Lower latencies fall into the first bucket. */
const minMillis = 0.05

/** Latencies above one minute fall into the last bucket. */
const lastBucket = 1 + Math.ceil(bucketsPerDoubling * Math.log2(60_000 / minMillis))

export const bucketOf = (millis: number): number =>
  Math.min(lastBucket, Math.max(0, Math.ceil(bucketsPerDoubling * Math.log2(millis / minMillis))))

/** The upper bound of a bucket, in milliseconds. */
export const boundOf = (bucket: number): number => minMillis * 2 ** (bucket / bucketsPerDoubling)

export const total = (counts: Counts): number => counts.reduce((sum, [, count]) => sum + count, 0)

/** The median latency; undefined if there are no requests. */
export const median = (counts: Counts): number | undefined => {
  const half = total(counts) / 2
  let seen = 0
  for (const [bucket, count] of counts.toSorted(([left], [right]) => left - right)) {
    seen += count
    if (seen >= half) return boundOf(bucket)
  }
  return undefined
}
