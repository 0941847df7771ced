/** Tracks one loan: how much it may still copy, and whether its copies are intact. */
import { isObject } from "../../../schema/ast/shape.ts"

export interface Terms {
  /** The number of values to copy for one flat collection. A whole loan copies twice as many. */
  readonly allowance: number
  /** The parts that no handler can change, and that need no copy therefore. */
  readonly frozen: "all" | "bySchema" | "none"
  /** Copies only the parts that are not frozen. */
  readonly onlyProtects?: true
}

/** Ends a trial that would otherwise have to share a part which a handler can change. */
export class Overdrawn extends Error {}

/** Describes the part of a copy that has changed, if any. */
export type Check = () => string | undefined

export class Tracker {
  /** What has made a copy fail. It is kept here, because a handler that reads a row may catch it. */
  failure: { readonly error: unknown } | undefined
  readonly #terms: Terms
  readonly #checks: Array<Check> = []
  #spent = 0
  #limit: number
  #isOpen = false

  constructor(terms: Terms) {
    this.#terms = terms
    this.#limit = 2 * terms.allowance
  }

  /** Whether a part is shared, however small it is. `isFrozen` is the verdict of its schema. */
  skips(isFrozen: boolean): boolean {
    return this.#terms.onlyProtects === true && this.#isFrozen(isFrozen)
  }

  /** Returns whether to copy a part of this size. Otherwise it is frozen, and can be shared. */
  affords(size: number, isFrozen: boolean): boolean {
    if (this.#spent + size <= this.#limit) return (this.#spent += size) >= 0
    if (this.#isFrozen(isFrozen)) return false
    throw new Overdrawn()
  }

  /** Gives a flat collection a limit of its own, so that it leaves some allowance to the rest of the state. */
  limiting<A>(isFrozen: boolean, copy: () => A): A {
    if (!this.#isFrozen(isFrozen)) return copy()
    const outer = this.#limit
    this.#limit = Math.min(outer, this.#spent + this.#terms.allowance)
    const result = copy()
    this.#limit = outer
    return result
  }

  watch(check: Check): void {
    this.#checks.push(check)
  }

  findChange(): string | undefined {
    for (const check of this.#checks) {
      const change = check()
      if (change !== undefined) return change
    }
    return undefined
  }

  /** Runs a handler. Only a handler gets copies of the rows that it reads, so a diff skips the other rows. */
  open<A>(handler: () => A): A {
    this.#isOpen = true
    try {
      return handler()
    } finally {
      this.#isOpen = false
    }
  }

  /** Returns the copy of a part of a tree, or undefined unless a handler is reading it. */
  onRead(part: unknown, copy: (part: object) => object): object | undefined {
    if (!this.#isOpen || !isObject(part)) return undefined
    this.#isOpen = false
    try {
      return copy(part)
    } catch (error) {
      this.failure ??= { error }
      throw error
    } finally {
      this.#isOpen = true
    }
  }

  #isFrozen(bySchema: boolean): boolean {
    const { frozen } = this.#terms
    return frozen === "all" || (frozen === "bySchema" && bySchema)
  }
}
