/**
 * A frozen copy of the state that a service has in a replay below feature level 5. It shares no object with that state.
 *
 * The copy takes over each change at the cost of that change. A change in place leaves no trace in the references, so
 * the copy is then stale until the whole state is copied again.
 */
import * as Result from "effect/Result"
import type { Slot } from "../../service/machine/slot.ts"
import { Freezer } from "../../service/seal/freezer.ts"
import { transfer } from "../stateFormats.ts"
import { ChangeDiff, type Difference } from "../values/changeDiff.ts"
import type { Allowance } from "./allowance.ts"

/** A state of the slot, and its copy. */
export interface Pair {
  readonly original: unknown
  readonly frozen: unknown
}

const firstOf = ({ differences }: ChangeDiff): Difference | undefined => differences.values().next().value

export class FrozenCopy {
  /** Whether the copy has every change that is known. */
  isExact = false
  /** Whether only the newest handlers have run since the state was copied, so that only they can have changed it. */
  isOfNewest = true
  readonly #slot: Slot
  readonly #copies: Allowance
  readonly #freezer = new Freezer()
  #pair: Pair | undefined

  /** `copies` limits the work on the whole state. */
  constructor(slot: Slot, copies: Allowance) {
    this.#slot = slot
    this.#copies = copies
  }

  /** The state as of the last call, with its copy. Undefined until the first `update`. */
  get pair(): Pair | undefined {
    return this.#pair
  }

  /** Returns the current state with its copy, or undefined if a snapshot cannot hold that state. */
  update(): Pair | undefined {
    this.follow(this.#pair?.frozen)
    if (!this.isExact) this.#copies.run(this.#slot.id, () => this.#copy())
    return this.#pair
  }

  /** Takes over the latest change. `expected` is what the same call has made of the copy. Returns where they differ. */
  follow(expected: unknown): Difference | undefined {
    if (this.#pair === undefined) return undefined
    const { frozen, original } = this.#pair
    const { service: { described: { state: { ast } } }, state } = this.#slot
    const diff = new ChangeDiff({ ast, before: original, after: state }, { ast, before: frozen, after: expected })
    this.isExact &&= diff.isComplete
    this.#keep(diff.corrected, frozen)
    return firstOf(diff)
  }

  /**
   * Finds a change in place that has thrown no error in the copy, as in sloppy mode. The copy is stale afterwards,
   * unless it has been found to be equal. Without `isOwed`, the comparison needs time from the allowance.
   */
  findDrift({ frozen, original }: Pair, isOwed: boolean): Difference | undefined {
    if (!this.isExact) return undefined
    const { id, service: { described: { state: { ast } } } } = this.#slot
    const whole = (after: unknown) => ({ ast, before: undefined, after })
    const compare = () => new ChangeDiff(whole(frozen), whole(original))
    const isConclusive = this.isOfNewest && !this.#freezer.hasMutableParts
    const diff = !isConclusive ? undefined : isOwed ? compare() : this.#copies.run(`${id} drift`, compare)
    this.isExact = diff?.differences.size === 0
    return diff && firstOf(diff)
  }

  #copy(): void {
    const { service, state } = this.#slot
    const copy = transfer(state, service, service)
    if (Result.isFailure(copy)) return
    this.isExact = this.isOfNewest = true
    this.#keep(copy.success, undefined)
  }

  #keep(frozen: unknown, before: unknown): void {
    this.#freezer.freeze(frozen, before)
    this.#pair = { original: this.#slot.state, frozen }
  }
}
