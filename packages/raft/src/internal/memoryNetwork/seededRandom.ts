/** Deterministic randomness for fault injection. */
import { draw, type Seed } from "../../engine/data/Chance.ts"

export class SeededRandom {
  #seed: Seed

  constructor(seed: Seed) {
    this.#seed = seed
  }

  /** Returns an integer from `low` to `high`, inclusive. Consumes no randomness if the range has one value. */
  between(low: number, high: number): number {
    return high <= low ? low : low + Math.floor(this.#fraction() * (high - low + 1))
  }

  /** Returns true with the given probability. Consumes no randomness if it is 0. */
  happens(probability: number): boolean {
    return probability > 0 && this.#fraction() < probability
  }

  /** A number in [0, 1). */
  #fraction(): number {
    const [value, next] = draw(this.#seed)
    this.#seed = next
    return value / 0x1_0000_0000
  }
}
