/** Lists of values by key. */
export class Groups<A> {
  readonly #groups = new Map<string, { readonly values: Array<A>; start: number }>()

  add(key: string, value: A): void {
    const group = this.#groups.get(key)
    if (group === undefined) this.#groups.set(key, { values: [value], start: 0 })
    else group.values.push(value)
  }

  /** Returns the first value that passes the test. It drops the values before it, so that each fails only once. */
  first(key: string, test: (value: A) => boolean): A | undefined {
    const group = this.#groups.get(key)
    if (group === undefined) return undefined
    for (;; group.start++) {
      const value = group.values[group.start]
      if (value === undefined || test(value)) return value
    }
  }

  /** Removes and returns the values of a key. */
  take(key: string): ReadonlyArray<A> {
    const group = this.#groups.get(key)
    this.#groups.delete(key)
    return group?.values.slice(group.start) ?? []
  }
}
