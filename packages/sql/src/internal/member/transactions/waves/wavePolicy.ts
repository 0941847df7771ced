/** Learns how large a wave should be, and which inserts gain nothing from one. */

const firstSize = 16
const maxSize = 64

/** How often an unfit insert runs alone before it tries a wave again. A failed trial costs retries, so it is rare. */
const runsAlone = 1024
const maxUnfit = 1000

export class WavePolicy {
  #size = firstSize
  /** The number of times that each unfit insert still runs alone. */
  readonly #unfit = new Map<string, number>()

  get size(): number {
    return this.#size
  }

  onWhole(): void {
    this.#size = Math.min(maxSize, this.#size + 1)
  }

  /** `size` is that of the broken wave. */
  onBroken(size: number): void {
    this.#size = Math.min(this.#size, Math.ceil(size / 2))
  }

  onUnfit(insert: string): void {
    if (this.#unfit.has(insert)) return
    if (this.#unfit.size >= maxUnfit) this.#unfit.clear()
    this.#unfit.set(insert, runsAlone)
  }

  /** Whether an insert may join a wave. If not, this counts as one of its runs alone. */
  admits(insert: string): boolean {
    const left = this.#unfit.get(insert)
    if (left === undefined) return true
    if (left > 1) this.#unfit.set(insert, left - 1)
    else {
      this.#unfit.delete(insert)
      // The next wave is a trial, which should cost at most one retry.
      this.#size = 2
    }
    return false
  }
}
