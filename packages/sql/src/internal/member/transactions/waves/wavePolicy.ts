/** Learns how large a wave should be, and which inserts gain nothing from one. */

const firstSize = 16
const maxSize = 64

/** How often an unfit insert runs alone before it tries a wave again. Whole waves lower the count. */
const minRunsAlone = 16
const maxRunsAlone = 1024
const maxUnfit = 1000

export class WavePolicy {
  #size = firstSize
  #runsAlone = maxRunsAlone
  /** The number of times that each unfit insert still runs alone. */
  readonly #unfit = new Map<string, number>()

  get size(): number {
    return this.#size
  }

  /** `size` is that of the whole wave. */
  onWhole(size: number): void {
    if (size > 1) this.#runsAlone = Math.max(minRunsAlone, this.#runsAlone / 2)
    this.#size = Math.min(maxSize, this.#size + 1)
  }

  /** `size` is that of the broken wave. */
  onBroken(size: number): void {
    this.#size = Math.min(this.#size, Math.ceil(size / 2))
  }

  onUnfit(insert: string): void {
    if (this.#unfit.has(insert)) return
    if (this.#unfit.size >= maxUnfit) this.#unfit.clear()
    this.#unfit.set(insert, this.#runsAlone)
    this.#runsAlone = Math.min(maxRunsAlone, 8 * this.#runsAlone)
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
