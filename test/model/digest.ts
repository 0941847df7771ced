/**
 * A 53-bit hash of a sequence of small integers, so that millions of states need little memory.
 *
 * Two distinct states collide with a probability of about 1 in 2⁵³. Among ten million states, the probability of any
 * collision is about 1 in 200.
 */

/** Two 32-bit halves, mutable for speed. */
export interface Digest {
  high: number
  low: number
}

export const make = (): Digest => ({ high: 0x2545f491, low: 0x6b43a9b5 })

/** Adds an integer. The order matters. */
export const put = (digest: Digest, value: number): void => {
  const high = Math.imul(digest.high ^ value, 0x9e3779b1)
  digest.high = high ^ (high >>> 15)
  const low = Math.imul((digest.low + value) | 0, 0x85ebca6b)
  digest.low = ((low << 13) | (low >>> 19)) ^ (digest.high >>> 7)
}

/** Adds a digest to an order-independent sum, which starts at `emptySum`. */
export const addUnordered = (sum: Digest, { high, low }: Digest): void => {
  sum.high = (sum.high + Math.imul(high ^ (high >>> 16), 0xc2b2ae35)) | 0
  sum.low = (sum.low + Math.imul(low ^ (low >>> 15), 0x27d4eb2f)) | 0
}

export const emptySum = (): Digest => ({ high: 0, low: 0 })

/** Adds another digest. */
export const putAll = (digest: Digest, { high, low }: Digest): void => {
  put(digest, high)
  put(digest, low)
}

/** Returns an integer in [0, 2⁵³). */
export const toNumber = ({ high, low }: Digest): number => {
  const mixed = Math.imul(high ^ (high >>> 16), 0x7feb352d) ^ low
  return (mixed >>> 0) * 0x20_0000 + (Math.imul(low ^ (high >>> 11) ^ (low >>> 15), 0x846ca68b) >>> 11)
}
