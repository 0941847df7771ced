/**
 * Checks the linearizability of a history against a model that reads the cluster time.
 *
 * A request may have several possible times. The check therefore tracks all states that the model can be in, and keeps
 * those that explain each result.
 */
import * as Equal from "effect/Equal"
import * as Linearizability from "../../Linearizability.ts"
import type { Model, TimedModel } from "../../Model.ts"
import type { Operation } from "../../Operation.ts"
import { plainIdentity } from "../linearizability/search.ts"
import * as RestoreCheck from "./restoreCheck.ts"

/** The maximum number of possible states after one request. Beyond it, a violation is reported as undecided. */
const maxPossibleStates = 1000

/** An action with its possible times, and its result if that is known. */
interface Timed<Action, Result> {
  readonly action: Action
  readonly now: ReadonlyArray<number>
  readonly expected: { readonly result: Result } | undefined
  /** The label in a timeline. */
  readonly toJSON: () => unknown
}

const timed = <Action, Result>(
  action: Action,
  now: ReadonlyArray<number>,
  expected: Timed<Action, Result>["expected"]
): Timed<Action, Result> => ({
  action,
  now,
  expected,
  toJSON: () => ({ action, now: now.length === 1 ? now[0] : now })
})

/** The result of an action that gives the recorded result in none of the possible states. */
const impossible = Symbol("impossible")

/** Returns a model whose state is the set of possible states. Calls `onOverflow` if it drops some. */
const lift = <State, Action, Result>(
  model: TimedModel<State, Action, Result>,
  onOverflow: () => void
): Model<ReadonlyArray<State>, Timed<Action, Result>, Result | typeof impossible> => {
  const { identify = plainIdentity, isBlind, isRead, isSameResult = Equal.equals, keyOf } = model
  return {
    initial: [model.initial],
    apply: (states, { action, expected, now }) => {
      const next = new Map<string | number, State>()
      for (const [state, time] of states.flatMap((state) => now.map((time) => [state, time] as const))) {
        const [after, result] = model.apply(state, action, time)
        if (expected === undefined || isSameResult(result, expected.result)) next.set(identify(after), after)
      }
      if (next.size === 0) return [states, impossible]
      if (next.size > maxPossibleStates) onOverflow()
      return [[...next.values()].slice(0, maxPossibleStates), expected === undefined ? impossible : expected.result]
    },
    identify: (states) => JSON.stringify(states.map(identify).toSorted()),
    isSameResult: (result) => result !== impossible,
    ...(keyOf && { keyOf: ({ action }) => keyOf(action) }),
    ...(isRead && { isRead: ({ action, expected }) => isRead(action, expected?.result) }),
    ...(isBlind && { isBlind: ({ action }) => isBlind(action) })
  }
}

/** `times` holds the possible times of each operation. An operation without any never took effect. */
export const check = <State, Action, Result>(
  operations: ReadonlyArray<Operation<Action, Result>>,
  times: ReadonlyArray<ReadonlyArray<number>>,
  model: TimedModel<State, Action, Result>,
  restorations: ReadonlyArray<RestoreCheck.Restoration>
): Linearizability.Verdict<unknown, unknown, unknown> => {
  const history = operations.flatMap((operation, index) => {
    const { action, outcome } = operation
    const now = times[index] ?? []
    const expected = outcome._tag === "Ok" ? outcome : undefined
    return now.length === 0 ? [] : [{ ...operation, action: timed(action, now, expected) }]
  })
  let hasOverflowed = false
  const lifted = lift(model, () => void (hasOverflowed = true))
  const found = restorations.length === 0
    ? Linearizability.check(history, lifted)
    : RestoreCheck.check(
      history,
      lifted,
      restorations,
      ({ action, now }) => timed<Action, Result>(action, now, undefined)
    )
  return hasOverflowed && found._tag === "NotLinearizable" ? { _tag: "Undecided", key: found.key } : found
}
