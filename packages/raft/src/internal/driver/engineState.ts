/** Holds a node's engine state, and replaces it only with a state that has passed the engine's invariants. */
import type { Input } from "../../engine/data/Input.ts"
import type { Next } from "../../engine/data/Next.ts"
import type { State } from "../../engine/data/State.ts"
import * as Engine from "../../engine/Engine.ts"
import * as Invariants from "../../engine/invariants/Invariants.ts"
import * as RecoveryConflict from "./recoveryConflict.ts"

/** The view of the modules that only read the state. */
export interface Current {
  readonly state: State
}

export class EngineState implements Current {
  #state: State
  #violation: { readonly error: unknown } | undefined
  readonly #wake: () => void
  readonly #stepAll: typeof Engine.stepAll

  /** `wake` schedules a step. `stepAll` checks the invariants itself, and may also write a journal. */
  constructor(state: State, wake: () => void, stepAll = Engine.stepAll) {
    this.#state = state
    this.#wake = wake
    this.#stepAll = stepAll
  }

  get state(): State {
    return this.#state
  }

  /** Steps the engine for the loop. Throws if this step or an earlier `change` has violated an invariant. */
  step(inputs: ReadonlyArray<Input>): Next {
    if (this.#violation !== undefined) throw this.#violation.error
    try {
      const next = this.#stepAll(this.#state, inputs)
      this.#state = next[0]
      return next
    } catch (error) {
      throw RecoveryConflict.withAdvice(error, this.#state, inputs)
    }
  }

  /**
   * Changes the state between steps. The change is checked as a step without inputs or outputs, so it cannot touch
   * what must be persisted, such as the term or the log.
   *
   * An illegal change is discarded, and the next step stops the node. Throwing here would fail only the caller, which
   * may be a socket's callback or an operator's request.
   */
  change(update: (state: State) => State): void {
    const after = update(this.#state)
    if (after === this.#state) return
    try {
      Invariants.check(this.#state, [], [after, []])
      this.#state = after
    } catch (error) {
      this.#violation ??= { error }
      this.#wake()
    }
  }
}
