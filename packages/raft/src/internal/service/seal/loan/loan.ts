/**
 * Lends a state to a trial as ordinary objects, and notices every write to them. A frozen state would not do: code in
 * sloppy mode, such as lodash, skips a frozen field without an error, and bytes cannot be frozen.
 */
import type * as SchemaAST from "effect/SchemaAST"
import { lent } from "./copies.ts"
import { lenderOf } from "./lenders.ts"
import { type Terms, Tracker } from "./tracker.ts"

export class Loan {
  readonly state: unknown
  readonly #tracker: Tracker

  /** May throw `Overdrawn`. */
  constructor(ast: SchemaAST.AST, state: unknown, terms: Terms) {
    this.#tracker = new Tracker(terms)
    this.state = lent(lenderOf(ast), state, this.#tracker)
  }

  /** Calls a handler with the lent state. */
  run<A>(handler: (state: unknown) => A): A {
    return this.#tracker.open(() => handler(this.state))
  }

  /** Throws what has prevented the copy of a row, such as `Overdrawn`. The handler's outcome then means nothing. */
  assertSound(): void {
    const { failure } = this.#tracker
    if (failure !== undefined) throw failure.error
  }

  /** Describes a part of the lent state that a handler has changed, if there is one. */
  findChange(): string | undefined {
    return this.#tracker.findChange()
  }
}
