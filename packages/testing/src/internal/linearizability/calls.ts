/**
 * Prepares a history for the linearizability search, as a list of calls and a sequence of stages.
 *
 * A completed call must be linearized before it returns. Each return is called a *stage*, and the returning call is
 * *due* at that stage. A call of unknown outcome is never due, and may be linearized at any time after its invocation.
 * Each open (in-flight) call has one bit in the search's bit sets. The bits of completed calls are reused, which keeps
 * the sets small.
 */
import * as Equal from "effect/Equal"
import type { Model } from "../../Model.ts"
import type { Operation } from "../../Operation.ts"

export interface Call<Action, Result> {
  readonly operation: Operation<Action, Result>
  readonly bit: bigint
  /** The result that the call must have. Undefined if the outcome is unknown, in which case any result is valid. */
  readonly expected: { readonly result: Result } | undefined
  readonly isRead: boolean
  readonly isBlind: boolean
}

/** The point at which a call returns, and so must be linearized. */
export interface Stage<Action, Result> {
  readonly due: Call<Action, Result>
  /** The calls with a known result that are in flight, including `due`. */
  readonly open: ReadonlyArray<Call<Action, Result>>
  /** The number of calls of unknown outcome invoked so far. */
  readonly unknown: number
}

export interface Calls<Action, Result> {
  readonly stages: ReadonlyArray<Stage<Action, Result>>
  /** The calls of unknown outcome, in invocation order. */
  readonly unknown: ReadonlyArray<Call<Action, Result>>
  /**
   * Labels a call of unknown outcome. Calls with the same label are interchangeable at `moment` and at every later
   * point in the history.
   */
  readonly kindOf: (action: Action, moment: number) => string
}

/** Returns the state after the call, or undefined if the model gives a different result. */
export const linearize = <State, Action, Result>(
  model: Model<State, Action, Result>,
  state: State,
  { expected, operation }: Call<Action, Result>
): { readonly state: State } | undefined => {
  const [after, result] = model.apply(state, operation.action)
  return expected === undefined || isSame(model, result, expected.result) ? { state: after } : undefined
}

const isSame = <State, Action, Result>(model: Model<State, Action, Result>, expected: Result, actual: Result) =>
  model.isSameResult === undefined ? Equal.equals(expected, actual) : model.isSameResult(expected, actual)

/** Builds the calls and stages. Skips the calls that have no effect: failed calls, and reads of unknown outcome. */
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
    if (call.expected === undefined) unknown.push(call)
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
  const expected = outcome._tag === "Ok" ? { result: outcome.result } : undefined
  const isRead = model.isRead?.(action, expected?.result) ?? false
  if (isRead && expected === undefined) return undefined
  const call = { operation, bit: takeBit(), expected, isRead, isBlind: false }
  // Check a blind write's result now: if the write is overwritten, the search may skip it without checking.
  const isBlind = !isRead && (model.isBlind?.(action) ?? false) && linearize(model, model.initial, call) !== undefined
  return { ...call, isBlind }
}

/**
 * Lists the invocation and return events in order. At equal times, invocations sort before returns, so the calls count
 * as concurrent.
 */
const momentsOf = <Action, Result>(operations: ReadonlyArray<Operation<Action, Result>>) =>
  operations
    .flatMap((operation) => {
      const { invoked, outcome, returned } = operation
      const invocation = { moment: invoked, isReturn: false, operation }
      if (outcome._tag !== "Ok") return [invocation]
      return [invocation, { moment: returned ?? Number.POSITIVE_INFINITY, isReturn: true, operation }]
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
