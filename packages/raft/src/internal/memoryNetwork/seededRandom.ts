/** Random decisions that a seed repeats. */
import { draw, type Seed } from "../../engine/data/Chance.ts"

/** A sequence of random numbers. */
export class SeededRandom {
  #seed: Seed

  constructor(seed: Seed) {
    this.#seed = seed
  }

  /** A whole number from `low` to `high`, both included. Draws nothing when there is only one. */
  between(low: number, high: number): number {
    return high <= low ? low : low + Math.floor(this.#fraction() * (high - low + 1))
  }

  /** Draws nothing for a probability of 0. */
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
