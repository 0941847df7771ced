/**
 * Prepares a history for the search: its calls, and the stages at which they are due.
 *
 * An answered call must be placed before it returns, so each return is a stage. A call of unknown outcome is never due,
 * and may be placed at any time after its beginning. Each open call has one bit in the sets of the search. Bits of
 * answered calls are used again, so the sets stay small.
 */
import * as Equal from "effect/Equal"
import type { Model } from "../../Model.ts"
import type { Operation } from "../../Operation.ts"

export interface Call<Action, Result> {
  readonly operation: Operation<Action, Result>
  readonly bit: bigint
  /** The result that the call must have. Undefined if the outcome is unknown: then any result is right. */
  readonly answer: { readonly result: Result } | undefined
  readonly isRead: boolean
  readonly isBlind: boolean
}

/** The return of a call, before which it must be placed. */
export interface Stage<Action, Result> {
  readonly due: Call<Action, Result>
  /** The answered calls that have begun and not returned, including `due`. */
  readonly open: ReadonlyArray<Call<Action, Result>>
  /** The number of calls of unknown outcome that have begun. */
  readonly unknown: number
}

export interface Calls<Action, Result> {
  readonly stages: ReadonlyArray<Stage<Action, Result>>
  /** The calls of unknown outcome, in the order in which they began. */
  readonly unknown: ReadonlyArray<Call<Action, Result>>
  /** Calls of unknown outcome are interchangeable from a moment on if they have the same kind then. */
  readonly kindOf: (action: Action, moment: number) => string
}

/** The state after the call. Undefined if the model gives another result. */
export const place = <State, Action, Result>(
  model: Model<State, Action, Result>,
  state: State,
  { answer, operation }: Call<Action, Result>
): { readonly state: State } | undefined => {
  const [after, result] = model.apply(state, operation.action)
  return answer === undefined || isSame(model, result, answer.result) ? { state: after } : undefined
}

const isSame = <State, Action, Result>(model: Model<State, Action, Result>, expected: Result, actual: Result) =>
  model.isSameResult === undefined ? Equal.equals(expected, actual) : model.isSameResult(expected, actual)

/**
 * Leaves out calls that failed, and reads of unknown outcome, which have no effect.
 */
export const prepare = <State, Action, Result>(
  model: Model<State, Action, Result>,
  operations: ReadonlyArray<Operation<Action, Result>>
): Calls<Action, Result> => {
  const bits = freeBits()
  const kindOf = model.kindOf?.(operations) ?? ((action: Action) => JSON.stringify(action))
  const moments = momentsOf(operations)
  const calls = new Map<Operation<Action, Result>, Call<Action, Result>>()
  const open = new Set<Call<Action, Result>>()
  const unknown: Array<Call<Action, Result>> = []
  const stages: Array<Stage<Action, Result>> = []
  for (const { isReturn, operation } of moments) {
    const due = calls.get(operation)
    if (isReturn && due !== undefined) {
      stages.push({ due, open: [...open], unknown: unknown.length })
      open.delete(due)
      bits.release(due.bit)
      continue
    }
    const call = callOf(model, operation, bits.take)
    if (call === undefined) continue
    if (call.answer === undefined) unknown.push(call)
    else {
      calls.set(operation, call)
      open.add(call)
    }
  }
  return { stages, unknown, kindOf }
}

const callOf = <State, Action, Result>(
  model: Model<State, Action, Result>,
  operation: Operation<Action, Result>,
  takeBit: () => bigint
): Call<Action, Result> | undefined => {
  const { action, outcome } = operation
  if (outcome._tag === "Fail") return undefined
  const answer = outcome._tag === "Ok" ? { result: outcome.result } : undefined
  const isRead = model.isRead?.(action, answer?.result) ?? false
  if (isRead && answer === undefined) return undefined
  const call = { operation, bit: takeBit(), answer, isRead, isBlind: false }
  // A blind call whose answer the model never gives cannot be placed at all, so it must not hide behind another call.
  const isBlind = !isRead && (model.isBlind?.(action) ?? false) && place(model, model.initial, call) !== undefined
  return { ...call, isBlind }
}

/** The beginnings and returns in order. At equal moments beginnings come first, which allows more orders. */
const momentsOf = <Action, Result>(operations: ReadonlyArray<Operation<Action, Result>>) =>
  operations
    .flatMap((operation) => {
      const { invoked, outcome, returned } = operation
      const begin = { moment: invoked, isReturn: false, operation }
      if (outcome._tag !== "Ok") return [begin]
      return [begin, { moment: returned ?? Number.POSITIVE_INFINITY, isReturn: true, operation }]
    })
    .sort((left, right) => left.moment - right.moment || Number(left.isReturn) - Number(right.isReturn))

const freeBits = () => {
  const free: Array<bigint> = []
  let next = 1n
  return {
    take: (): bigint => {
      const bit = free.pop()
      if (bit !== undefined) return bit
      const fresh = next
      next <<= 1n
      return fresh
    },
    release: (bit: bigint): void => void free.push(bit)
  }
}
