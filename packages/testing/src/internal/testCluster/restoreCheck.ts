/**
 * Checks the linearizability of a history that includes a restore from backup. A restore loses the writes made after
 * the backup, so the check adds backup and restore to the model as operations.
 */
import * as Equal from "effect/Equal"
import * as Linearizability from "../../Linearizability.ts"
import type { Model } from "../../Model.ts"
import type { Operation } from "../../Operation.ts"

/** A low limit, because `check` duplicates operations, which can make the search slow. */
const maxStates = 100_000

/** The intervals of a backup and of its restore, as order numbers of the history. */
export interface Restoration {
  readonly backup: readonly [start: number, end: number]
  readonly restore: readonly [start: number, end: number]
}

type Step<Action> =
  | { readonly step: "back up" }
  | { readonly step: "restore" }
  | { readonly step: "request"; readonly action: Action }

interface States<State> {
  readonly now: State
  readonly saved: State
}

/** The result of a client request, which may itself be undefined. A backup or restore has no reply. */
type Reply<Result> = { readonly value: Result } | undefined

const modelOf = <State, Action, Result>(
  model: Model<State, Action, Result>
): Model<States<State>, Step<Action>, Reply<Result>> => ({
  initial: { now: model.initial, saved: model.initial },
  apply: ({ now, saved }, step) => {
    if (step.step === "back up") return [{ now, saved: now }, undefined]
    if (step.step === "restore") return [{ now: saved, saved }, undefined]
    const [after, result] = model.apply(now, step.action)
    return [{ now: after, saved }, { value: result }]
  },
  identify: ({ now, saved }) => JSON.stringify([now, saved].map((state) => model.identify?.(state) ?? state)),
  isSameResult: (expected, actual) => {
    if (expected === undefined || actual === undefined) return expected === actual
    return model.isSameResult?.(expected.value, actual.value) ?? Equal.equals(expected.value, actual.value)
  },
  isRead: (step, reply) => step.step === "request" && model.isRead?.(step.action, reply?.value) === true,
  kindOf: (history) => {
    const kindOf = model.kindOf?.(history.flatMap(clientOperation)) ?? ((action: Action) => JSON.stringify(action))
    return (step, moment) => step.step === "request" ? kindOf(step.action, moment) : step.step
  }
})

/** Unwraps the operation if it is a client request. */
const clientOperation = <Action, Result>(
  operation: Operation<Step<Action>, Reply<Result>>
): ReadonlyArray<Operation<Action, Result>> => {
  const { action, outcome } = operation
  if (action.step !== "request") return []
  if (outcome._tag !== "Ok") return [{ ...operation, action: action.action, outcome }]
  return outcome.result === undefined
    ? []
    : [{ ...operation, action: action.action, outcome: { _tag: "Ok", result: outcome.result.value } }]
}

const stepsOf = <Action>({ backup, restore }: Restoration): ReadonlyArray<Operation<Step<Action>, undefined>> => {
  const common = { client: "operator", outcome: { _tag: "Ok", result: undefined } } as const
  return [
    { ...common, action: { step: "back up" }, invoked: backup[0], returned: backup[1] },
    { ...common, action: { step: "restore" }, invoked: restore[0], returned: restore[1] }
  ]
}

/**
 * Checks each key independently, like `Linearizability.check`. A command that is in flight between the backup and the
 * restore may be applied twice: once in each cluster. To allow this, the check adds a copy of the command with an
 * unknown outcome. `copyOf` returns the action of that copy.
 */
export const check = <State, Action, Result>(
  operations: ReadonlyArray<Operation<Action, Result>>,
  model: Model<State, Action, Result>,
  restorations: ReadonlyArray<Restoration>,
  copyOf: (action: Action) => Action = (action) => action
): Linearizability.Verdict<unknown, unknown, unknown> => {
  const spansRestore = ({ invoked, outcome, returned = Number.POSITIVE_INFINITY }: Operation<Action, Result>) => {
    if (outcome._tag === "Fail") return false
    // Give an `Unknown` request no end, because it may still be in flight long after its caller timed out.
    const end = outcome._tag === "Unknown" ? Number.POSITIVE_INFINITY : returned
    return restorations.some(({ backup, restore }) => end > backup[0] && invoked < restore[1])
  }
  const steps = restorations.flatMap(stepsOf<Action>)
  let undecided: Linearizability.Verdict<unknown, unknown, unknown> = { _tag: "Linearizable" }
  for (const ofKey of Map.groupBy(operations, ({ action }) => model.keyOf?.(action)).values()) {
    const asRequest = (
      { outcome, ...operation }: Operation<Action, Result>
    ): Operation<Step<Action>, Reply<Result>> => ({
      ...operation,
      action: { step: "request", action: operation.action },
      outcome: outcome._tag === "Ok" ? { _tag: "Ok", result: { value: outcome.result } } : outcome
    })
    const copies = ofKey.filter(spansRestore).map((operation) => ({
      ...asRequest({ ...operation, action: copyOf(operation.action) }),
      returned: undefined,
      outcome: { _tag: "Unknown" } as const
    }))
    const found = Linearizability.check([...steps, ...ofKey.map(asRequest), ...copies], modelOf(model), { maxStates })
    if (found._tag === "NotLinearizable") return found
    if (found._tag === "Undecided") undecided = found
  }
  return undecided
}
