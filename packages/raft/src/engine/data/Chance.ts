/**
 * A deterministic random number generator whose seed is part of the state.
 *
 * The same seed produces the same elections, so every run is reproducible. The algorithm is mulberry32; its 32 bits of
 * state are enough for election timeouts and nonces.
 *
 * @stability experimental
 */

/** The generator's state: any 32-bit integer. */
export type Seed = number

/** Generates an integer in [0, 2³²) and the next seed. */
export const draw = (seed: Seed): readonly [value: number, next: Seed] => {
  const next = (seed + 0x6d2b79f5) | 0
  const mixed = Math.imul(next ^ (next >>> 15), 1 | next)
  const spread = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed
  return [(spread ^ (spread >>> 14)) >>> 0, next]
}

/** Generates an integer in [low, high) and the next seed. */
export const between = (seed: Seed, low: number, high: number): readonly [value: number, next: Seed] => {
  const [value, next] = draw(seed)
  return [low + Math.floor((value / 0x1_0000_0000) * (high - low)), next]
}
