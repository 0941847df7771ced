/** What a command's function may return. The types say the same, but JavaScript and casts get around them. */
import * as Effect from "effect/Effect"
import * as Predicate from "effect/Predicate"
import * as Result from "effect/Result"

/** The new state and the reply. */
type Pair = readonly [state: unknown, reply: unknown]

/** That, or an error of the command's own. */
export type HandlerResult = Pair | Result.Result<never, unknown>

/**
 * Handles the rejection of a promise, because an unhandled one ends the process, on every node. Throws if nobody may
 * look at the value, as at a draft of Immer that was kept too long.
 */
export const silence = (value: unknown): void => {
  if (typeof value === "object" && Predicate.isPromise(value)) value.catch(() => {})
}

export const isPair = (outcome: unknown): outcome is Pair => Array.isArray(outcome)

/** Throws if nobody may look at the reply. */
export const replyOf = (outcome: Pair): unknown => {
  const reply = outcome[1]
  silence(reply)
  return reply
}

/**
 * Returns the error of the command `name`, whose outcome is no pair. If it is no error either, throws what to return
 * instead.
 */
export const errorOf = (name: string, outcome: unknown): unknown => {
  if (Result.isResult(outcome) && Result.isFailure(outcome)) return outcome.failure
  silence(outcome)
  throw new TypeError(`${name} returned ${describe(outcome)}`)
}

const describe = (outcome: unknown): string => {
  const wanted = "It must return the new state and the reply: [state, reply]"
  const atOnce = "Every node runs the function at once, so it cannot wait for anything"
  if (Predicate.isPromise(outcome)) return `a promise. ${atOnce}`
  if (outcome instanceof Error) return "an error. To fail with it, return Result.fail(error)"
  if (Result.isResult(outcome)) return `a Result that is a success. ${wanted}`
  if (Effect.isEffect(outcome)) return `an Effect. ${atOnce}`
  return `${
    outcome === undefined || outcome === null ? String(outcome) : `a value of type ${typeof outcome}`
  }. ${wanted}`
}
