/**
 * Checks whether a history is linearizable: whether one order of its operations explains all results and agrees with
 * the order in which operations ended and began.
 *
 * It works with histories of any system. The model says what a correct system does. `Linearizable` means that this
 * history shows no fault; another history of the same system still may. Operations with the outcome `Fail` never take
 * effect. Those with the outcome `Unknown` take effect once at any time after their beginning, or never.
 *
 * @since 0.1.0
 */
import { type Found, search } from "./internal/linearizability/search.ts"
import * as Timeline from "./internal/linearizability/timeline.ts"
import type { Model } from "./Model.ts"
import type { Operation } from "./Operation.ts"

/**
 * @category models
 * @since 0.1.0
 */
export interface Options<Action, Result> {
  /**
   * How many positions the search may visit for each key. Each takes some hundred bytes. The default is 1,000,000.
   */
  readonly maxStates?: number
  /** How many operations the picture of a violation shows at most. The default is 16. */
  readonly maxPictured?: number
  /** The text on the bars of the picture. */
  readonly label?: (operation: Operation<Action, Result>) => string
}

/**
 * The part of a history that no order explains.
 *
 * @category models
 * @since 0.1.0
 */
export interface NotLinearizable<State, Action, Result> {
  readonly _tag: "NotLinearizable"
  /** Undefined for a model without keys. */
  readonly key: string | undefined
  /** The longest order found in which the model gives all results. */
  readonly prefix: ReadonlyArray<Operation<Action, Result>>
  /** The operation that fits neither into this order nor into any other of the same length. */
  readonly stuck: Operation<Action, Result>
  /** The other operations that were running when `stuck` returned. */
  readonly open: ReadonlyArray<Operation<Action, Result>>
  /** All states that were possible when `stuck` returned. None of them gives the result of `stuck`. */
  readonly states: ReadonlyArray<State>
  /** Shows `stuck`, on the row marked with `>`, with the operations beside and shortly before it. */
  readonly picture: string
}

/**
 * The result of `check`. `Undecided` means that no key has a violation, but the search for `key` reached its limit.
 *
 * @category models
 * @since 0.1.0
 */
export type Verdict<State, Action, Result> =
  | { readonly _tag: "Linearizable" }
  | NotLinearizable<State, Action, Result>
  | { readonly _tag: "Undecided"; readonly key: string | undefined }

/**
 * Checks a history. Each key is checked by itself.
 *
 * A linearizable history is checked quickly, even if it is long. To prove a violation can take very long if one key has
 * thousands of operations, and hundreds of them are unknown or dozens are concurrent. Use more keys or shorter
 * histories then.
 *
 * @category checking
 * @since 0.1.0
 */
export const check = <State, Action, Result>(
  history: ReadonlyArray<Operation<Action, Result>>,
  model: Model<State, Action, Result>,
  options: Options<Action, Result> = {}
): Verdict<State, Action, Result> => {
  const { keyOf } = model
  const keys = Map.groupBy(history, ({ action }) => keyOf?.(action))
  let undecided: Verdict<State, Action, Result> | undefined
  for (const [key, operations] of keys) {
    const found = search(model, operations, options.maxStates ?? 1_000_000)
    if (found._tag === "None") return evidence(key, operations, found, options)
    if (found._tag === "Exhausted") undecided ??= { _tag: "Undecided", key }
  }
  return undecided ?? { _tag: "Linearizable" }
}

const evidence = <State, Action, Result>(
  key: string | undefined,
  operations: ReadonlyArray<Operation<Action, Result>>,
  { open, prefix, states, stuck }: Extract<Found<State, Action, Result>, { readonly _tag: "None" }>,
  { label, maxPictured = 16 }: Options<Action, Result>
): NotLinearizable<State, Action, Result> => {
  const end = stuck.returned ?? Number.POSITIVE_INFINITY
  // The operations that returned last explain most. Those that never returned may explain anything.
  const recent = operations
    .filter((operation) => operation !== stuck && operation.invoked < end)
    .sort((left, right) => (left.returned ?? end) - (right.returned ?? end))
    .slice(-Math.max(0, maxPictured - 1))
  const marked = new Set([stuck])
  const picture = Timeline.draw([...recent, stuck], { label, marked })
  return { _tag: "NotLinearizable", key, prefix, stuck, open, states, picture }
}
