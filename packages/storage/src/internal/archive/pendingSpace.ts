/**
 * The space of deleted files that the file system has not released yet. `sql recover` keeps the archived files open,
 * and some file systems release space late. Without this count, each check would find the same shortage, and delete
 * more.
 */

/** The count is dropped after this many milliseconds without a shortage. Other writes may have hidden the release. */
const memory = 60_000

export class PendingSpace {
  #bytes = 0
  /** The most spare bytes since the last deletion. Any rise above them counts as released. */
  #highest = 0
  #lastShortageAt = 0

  /** Records a measurement of the spare bytes, and returns the bytes that are still expected. */
  observe(spare: number, now: number): number {
    if (spare < 0) this.#lastShortageAt = now
    const released = now - this.#lastShortageAt > memory ? this.#bytes : spare - this.#highest
    if (released > 0) this.#bytes = Math.max(0, this.#bytes - released)
    this.#highest = Math.max(this.#highest, spare)
    return this.#bytes
  }

  /** Records the deletion of `bytes`, which started with `spare` bytes. */
  expect(bytes: number, spare: number, now: number): void {
    this.#bytes += bytes
    this.#highest = spare
    this.#lastShortageAt = now
  }
}
