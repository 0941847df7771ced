/**
 * Repeats the calls of one service on a frozen copy of its state, and finds those that the seal would fail or refuse.
 *
 * The replay and its repetition are two runs from equal states, so they reveal randomness without a further trial.
 */
import * as Result from "effect/Result"
import { tryOr } from "../../primitives/resourceErrors.ts"
import type { Slot } from "../../service/machine/slot.ts"
import type * as DryRun from "../../service/seal/dryRun.ts"
import type { EntryClock } from "../../service/seal/entryClock.ts"
import { Freezer } from "../../service/seal/freezer.ts"
import { delta } from "../../state/delta/stateDelta.ts"
import { inChange } from "../invalidChanges.ts"
import type { Difference } from "../values/changeDiff.ts"
import { Printer } from "../values/printer.ts"
import type { Typed } from "../values/values.ts"
import type { Allowance } from "./allowance.ts"
import type { Findings } from "./fact.ts"
import { FrozenCopy, type Pair } from "./frozenCopy.ts"
import { type Cause, type Handler, type Outcome, SealedRuns } from "./sealedRuns.ts"

/** A call that the replay has applied without the seal. */
export interface Call {
  readonly index: number
  readonly before: Pair
  readonly logged: Handler
  /** The version that runs after `finalize`, which may be `logged` itself. Undefined if it cannot take this call. */
  readonly newest: Handler | undefined
  /** The reply or the declared error. Undefined if the call has thrown. */
  readonly reply: readonly [value: unknown] | undefined
  /** The values of the payload, whose secrets an example must hide. */
  readonly payload: () => ReadonlyArray<Typed>
}

/** The work that may cost as much as the state is large. */
export type Allowances = Readonly<Record<"copies" | "trials", Allowance>>

/** A run of a handler on a frozen state. */
export interface Run {
  readonly handler: Handler
  readonly state: unknown
  readonly outcome: Outcome
  /** Undefined if no entry has made this call. */
  readonly call?: Call
}

export class SealedService {
  readonly slot: Slot
  readonly copy: FrozenCopy
  readonly runs: SealedRuns
  /** Whether the replay has skipped a call, so that its states may be ones that the cluster never had. */
  hasGaps = false
  readonly #allowances: Allowances
  /** The handlers that a trial has refused as not deterministic. */
  readonly #random = new Map<string, Cause>()
  /** Whether a check of the current call was left out, or ran on a stale copy. */
  #isPartlyTried = false

  constructor(slot: Slot, clock: EntryClock, allowances: Allowances) {
    this.slot = slot
    this.copy = new FrozenCopy(slot, allowances.copies)
    this.runs = new SealedRuns(slot.service, clock)
    this.#allowances = allowances
  }

  check(call: Call): Findings {
    this.#isPartlyTried = !this.copy.isExact
    const found = this.#repeat(call)
    return this.#isPartlyTried ? [...found, { _tag: "PartlyTried", service: this.slot.id }] : found
  }

  #repeat(call: Call): Findings {
    const { before: { frozen: state }, logged, newest } = call
    const { isExact } = this.copy
    this.copy.isOfNewest &&= newest === logged
    const repeated: Run = { handler: logged, state, outcome: this.runs.run(logged, state), call }
    const found = this.#compare(repeated, call)
    if (newest === logged) return found.length > 0 ? found : this.judge(repeated, isExact)
    const earlier: Findings = this.#random.has(logged.name)
      ? [{ _tag: "RandomBefore", service: this.slot.id, handler: logged.name }]
      : []
    const next = newest && this.judge({ handler: newest, state, outcome: this.runs.run(newest, state), call }, isExact)
    return [...earlier, ...next ?? []]
  }

  /** Judges a run of the newest version of a handler. `isExact` says that the replay has had its state. */
  judge(run: Run, isExact: boolean): Findings {
    const { handler, outcome, state } = run
    if (Result.isFailure(outcome)) {
      const { isFrozenWrite, message } = outcome.failure
      return isFrozenWrite ? this.failure(run, { cause: "ChangesInPlace", reason: message }) : []
    }
    const invalid = this.#findInvalid(run, outcome.success, isExact)
    if (invalid.length > 0) return invalid
    const tried = this.#allowances.trials.run(handler.name, (isOwed) => {
      const refusal = this.runs.trial(handler, state, isOwed)
      return refusal === undefined ? this.#tryDue(run, outcome.success.state) : this.failure(run, refusal)
    })
    // The replay has been a second run of the logged version.
    this.#isPartlyTried ||= tried === undefined && handler !== run.call?.logged
    return tried ?? []
  }

  /** Reports a change in place that the frozen copy has dropped without an error. */
  findDroppedWrite(pair: Pair, call?: Call): Findings {
    const drift = this.copy.findDrift(pair, call === undefined)
    if (drift === undefined) return []
    const example = () => this.printerFor([pair.frozen, pair.original], call).describe(drift)
    return [{ _tag: "WriteDropped", service: this.slot.id, example }]
  }

  failure({ call, handler, outcome, state }: Run, { cause, reason }: Cause, difference?: Difference): Findings {
    const example = () => {
      const printer = this.printerFor([state, Result.getOrUndefined(outcome)?.state], call)
      const place = call === undefined ? "the last state" : `entry ${call.index}`
      return `${place}: ${difference === undefined ? printer.quote(reason) : printer.describe(difference)}`
    }
    return [{ _tag: "Fails", service: this.slot.id, handler: handler.name, cause, at: call?.index, example }]
  }

  printerFor(states: ReadonlyArray<unknown>, call?: Call): Printer {
    const { service: { described: { state: { ast } } }, state } = this.slot
    return new Printer(() => [...[state, ...states].map((each): Typed => [ast, each]), ...call?.payload() ?? []])
  }

  /** Updates the copy, and finds out why the repetition differs from the replay, if it does. */
  #compare(run: Run, call: Call): Findings {
    const { copy } = this
    const { handler, outcome, state } = run
    const { isExact } = copy
    const difference = copy.follow(Result.isSuccess(outcome) ? outcome.success.state : state)
    if (Result.isFailure(outcome) && outcome.failure.isFrozenWrite) copy.isExact = false
    if (!isExact || !copy.isExact || call.reply === undefined) return []
    const isSame = Result.isSuccess(outcome) && difference === undefined && isSameReply(outcome.success, call.reply)
    if (isSame) return []
    const refusal = this.#random.get(handler.name) ?? this.runs.trial(handler, state, true)
    if (refusal?.cause === "NotDeterministic") {
      this.#random.set(handler.name, refusal)
      return this.failure(run, refusal, difference)
    }
    if (Result.isSuccess(outcome)) return this.findDroppedWrite(call.before, call)
    // The handler or a library has replaced the error of a change in place.
    copy.isExact = false
    return this.failure(run, { cause: "ChangesInPlace", reason: outcome.failure.message })
  }

  #findInvalid(run: Run, result: DryRun.Result, isExact: boolean): Findings {
    const { call, handler, state } = run
    const { id, service } = this.slot
    const isReplayed = call !== undefined && handler === call.logged
    const invalid = isReplayed && !isExact
      ? inChange(service, call.before.original, this.slot.state)
      : result.invalid === undefined
      ? undefined
      : inChange(service, state, result.state)
    if (invalid === undefined) return []
    const isCertain = !this.hasGaps && (isExact || isReplayed)
    return isCertain ? this.failure(run, invalid) : [{ _tag: "MaybeInvalid", service: id, handler: handler.name }]
  }

  #tryDue(run: Run, after: unknown): Findings {
    if (this.slot.service.due === undefined) return []
    new Freezer().freeze(after, run.state)
    const thrown = Result.getOrUndefined(Result.flip(this.runs.due(after)))
    if (thrown?.isFrozenWrite !== true) return []
    // The replay calls `due` too.
    this.copy.isExact = false
    const handler = { ...run.handler, name: `${this.slot.id}.due` }
    return this.failure({ ...run, handler }, { cause: "ChangesInPlace", reason: thrown.message })
  }
}

const isSameReply = ({ reply: [value] }: DryRun.Result, [replayed]: readonly [unknown]): boolean =>
  tryOr(() => delta(value, replayed) === 0, true)
