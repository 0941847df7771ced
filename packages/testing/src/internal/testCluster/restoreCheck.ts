/**
 * Checks a history in which an operator has restored the cluster from a backup. What was acknowledged after the backup
 * is gone then.
 */
import * as Linearizability from "../../Linearizability.ts"
import type { Model } from "../../Model.ts"
import type { Operation } from "../../Operation.ts"

/** The copies make some histories hard to judge, so the checker gives up early. */
const maxStates = 100_000

/** When the backup was made, and when the new cluster took the place of the old one: order numbers of the history. */
export interface Restoration {
  readonly backup: readonly [begin: number, end: number]
  readonly restore: readonly [begin: number, end: number]
}

type Step<Action> =
  | { readonly step: "back up" }
  | { readonly step: "restore" }
  | { readonly step: "ask"; readonly action: Action }

interface States<State> {
  readonly now: State
  readonly saved: State
}

const modelOf = <State, Action, Result>(
  model: Model<State, Action, Result>
): Model<States<State>, Step<Action>, Result | undefined> => ({
  initial: { now: model.initial, saved: model.initial },
  apply: ({ now, saved }, step) => {
    if (step.step === "back up") return [{ now, saved: now }, undefined]
    if (step.step === "restore") return [{ now: saved, saved }, undefined]
    const [after, result] = model.apply(now, step.action)
    return [{ now: after, saved }, result]
  },
  isRead: (step, result) => step.step === "ask" && model.isRead?.(step.action, result) === true,
  kindOf: (history) => {
    const kindOf = model.kindOf?.(history.flatMap(askedIn)) ?? ((action: Action) => JSON.stringify(action))
    return (step, moment) => step.step === "ask" ? kindOf(step.action, moment) : step.step
  }
})

/** The operation, if a client has asked for it. */
const askedIn = <Action, Result>(
  operation: Operation<Step<Action>, Result | undefined>
): ReadonlyArray<Operation<Action, Result>> => {
  const { action, outcome } = operation
  if (action.step !== "ask") return []
  if (outcome._tag !== "Ok") return [{ ...operation, action: action.action, outcome }]
  return outcome.result === undefined
    ? []
    : [{ ...operation, action: action.action, outcome: { _tag: "Ok", result: outcome.result } }]
}

const stepsOf = <Action>({ backup, restore }: Restoration): ReadonlyArray<Operation<Step<Action>, undefined>> => {
  const common = { client: "operator", outcome: { _tag: "Ok", result: undefined } } as const
  return [
    { ...common, action: { step: "back up" }, invoked: backup[0], returned: backup[1] },
    { ...common, action: { step: "restore" }, invoked: restore[0], returned: restore[1] }
  ]
}

/**
 * Checks each key by itself, as `Linearizability.check` does. A command that was under way after the backup may count
 * once in the old cluster, and once in the new one. So a copy of it may have happened, too.
 */
export const check = <State, Action, Result>(
  operations: ReadonlyArray<Operation<Action, Result>>,
  model: Model<State, Action, Result>,
  restorations: ReadonlyArray<Restoration>
): Linearizability.Verdict<unknown, unknown, unknown> => {
  const isTorn = ({ invoked, outcome, returned = Number.POSITIVE_INFINITY }: Operation<Action, Result>) => {
    if (outcome._tag === "Fail") return false
    // What nobody has answered may still be on its way to the cluster long after its caller has given up.
    const end = outcome._tag === "Unknown" ? Number.POSITIVE_INFINITY : returned
    return restorations.some(({ backup, restore }) => end > backup[0] && invoked < restore[1])
  }
  const steps = restorations.flatMap(stepsOf<Action>)
  let undecided: Linearizability.Verdict<unknown, unknown, unknown> = { _tag: "Linearizable" }
  for (const ofKey of Map.groupBy(operations, ({ action }) => model.keyOf?.(action)).values()) {
    const asked = (operation: Operation<Action, Result>): Operation<Step<Action>, Result> => ({
      ...operation,
      action: { step: "ask", action: operation.action }
    })
    const copies = ofKey.filter(isTorn).map((operation) => ({
      ...asked(operation),
      returned: undefined,
      outcome: { _tag: "Unknown" } as const
    }))
    const found = Linearizability.check([...steps, ...ofKey.map(asked), ...copies], modelOf(model), { maxStates })
    if (found._tag === "NotLinearizable") return found
    if (found._tag === "Undecided") undecided = found
  }
  return undecided
}
