/** A buffer that evicts its oldest items. Readers keep their own offsets. */
export class HistoryBuffer<A> {
  readonly #items: Array<A> = []
  #evicted = 0

  get end(): number {
    return this.#evicted + this.#items.length
  }

  get newest(): A | undefined {
    return this.#items.at(-1)
  }

  add(item: A): void {
    this.#items.push(item)
  }

  evict(isOld: (item: A, count: number) => boolean): void {
    while (this.#items[0] !== undefined && isOld(this.#items[0], this.#items.length)) {
      this.#items.shift()
      this.#evicted++
    }
  }

  since(offset: number): ReadonlyArray<A> {
    return this.#items.slice(Math.max(0, offset - this.#evicted))
  }
}
