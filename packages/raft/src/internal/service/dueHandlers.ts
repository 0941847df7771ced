/**
 * Runs the `due` and the `onDue` of a service, whatever they do.
 *
 * Both depend on their arguments alone, so a mistake in them shows on every node at the same entry, and again after
 * each restart. It must not stop the nodes. A service without a valid `due` has nothing that is due, and a change that
 * fails leaves the state as it was.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import type { Codecs } from "./codec/codecs.ts"
import { Gate } from "./determinism/stripUnknownFields.ts"
import { isExhaustion } from "./resourceErrors.ts"

export interface Options {
  /** The name of the service. */
  readonly id: string
  readonly codecs: Pick<Codecs, "checkState" | "settle">
  readonly due: ((state: unknown) => number) | undefined
  readonly onDue: ((state: unknown, now: number) => unknown) | undefined
  /** Runs an effect that logs a line. */
  readonly log: (line: Effect.Effect<void>) => void
}

const never = Number.POSITIVE_INFINITY

export class DueHandlers {
  private readonly options: Options
  private readonly gate: Gate
  /** What the log has already. A mistake shows again and again. */
  private readonly told = new Set<string>()
  /** The newest state that `due` was asked about, and its answer. Each state is asked about several times. */
  private known: { readonly state: unknown; readonly at: number } | undefined

  constructor(options: Options) {
    this.options = options
    this.gate = new Gate(options.codecs)
  }

  /** Returns when the state next changes by itself. */
  dueOf(state: unknown): number {
    if (this.known === undefined || !Object.is(this.known.state, state)) this.known = { state, at: this.ask(state) }
    return this.known.at
  }

  private ask(state: unknown): number {
    const { due } = this.options
    if (due === undefined) return never
    const what = "nothing is due until another command"
    try {
      const at: unknown = due(state)
      if (typeof at === "number" && !Number.isNaN(at)) return at
      this.tell("due", `returned ${typeof at === "number" ? "NaN" : "no number"}, so ${what}`)
    } catch (defect) {
      this.tell("due", `threw, so ${what}`, defect)
    }
    return never
  }

  /** Returns the state that holds from `now` on. */
  change(state: unknown, now: number): unknown {
    const { gate, options: { onDue } } = this
    if (onDue === undefined) return state
    try {
      const accepted = gate.accept(state, onDue(state, now))
      if (gate.fault !== undefined) {
        this.tell("onDue", `returned a state that a snapshot cannot hold: ${gate.fault}. The state stays as it was`)
      } else if (gate.invalid !== undefined) {
        this.tell("onDue", `returned a state that fails a check: ${gate.invalid}. It is kept as it is`)
      }
      return accepted
    } catch (defect) {
      this.tell("onDue", "threw; the state stays as it was", defect)
    }
    return state
  }

  private tell(name: string, what: string, defect?: unknown): void {
    if (isExhaustion(defect)) throw defect
    if (this.told.has(name)) return
    this.told.add(name)
    const line = `the ${name} of ${this.options.id} ${what}`
    this.options.log(defect === undefined ? Effect.logError(line) : Effect.logError(line, Cause.die(defect)))
  }
}
