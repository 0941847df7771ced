/**
 * Searches for a linearization of the history of one key.
 *
 * The algorithm is just-in-time linearization (Wing & Gong; Lowe). The search visits the returns of calls in order.
 * Each return is a *stage*, and the returning call is *due*: the search must linearize it now at the latest. The search
 * may first linearize other *open* (in-flight) calls. If no order gives the recorded result, the search backtracks.
 * Choices are on an explicit stack, so long histories need no recursion. Five rules prune the search without changing
 * the verdict:
 *
 * - A read is linearized as soon as its result matches, because it does not change the state.
 * - A *blind* call, such as a write, ignores the previous state. Suppose that writes A and B are open, and the search
 *   linearizes B. B may have overwritten A before anyone read A, so A is now *free*. The search may skip a free call,
 *   or linearize it *visibly* (apply it to the state). A call of unknown outcome is always free.
 * - A blind call is deferred until it is due, unless the next call in the order observes the blind call's effect.
 * - A search position (`Position`) is skipped if a visited position *covers* it. The visited position must have the
 *   same stage and state, a superset of the `settled` calls, and a subset of the `used` calls.
 * - If no later call can distinguish two calls of unknown outcome, only one of the two is tried.
 *
 * If there are several linearizations, the first one found need not be the real order.
 */
import * as Equal from "effect/Equal"
import type { Model } from "../../Model.ts"
import type { Operation } from "../../Operation.ts"
import { type Call, type Calls, linearize, prepare, type Stage } from "./calls.ts"

/** The linearized calls as a linked list, last call first. */
interface Linearized<Action, Result> {
  readonly call: Call<Action, Result>
  /** Whether the last blind call overwrote this call before any other call observed it. */
  readonly isHidden: boolean
  readonly before: Linearized<Action, Result> | undefined
}

/**
 * A search position. `settled` holds the calls that are linearized or free. `used` holds the calls applied to `state`.
 */
interface Position<State, Action, Result> {
  readonly stage: number
  readonly state: State
  readonly settled: bigint
  readonly used: bigint
  readonly linearized: Linearized<Action, Result> | undefined
  /** Whether the last call linearized at this stage is blind and not yet observed. */
  readonly isUnseen: boolean
}

/** A position at which the due call must be linearized, and the remaining choices. */
interface Choice<State, Action, Result> {
  readonly at: Position<State, Action, Result>
  /** The choice that is tried last, if there is one. */
  last: Position<State, Action, Result> | undefined
  /** The remaining choices. They are computed only if the first choice, linearizing just the due call, fails. */
  others: Array<Position<State, Action, Result>> | undefined
  isStarted: boolean
}

export type Found<State, Action, Result> =
  | { readonly _tag: "Order" }
  | { readonly _tag: "Exhausted" }
  | {
    readonly _tag: "None"
    readonly stuck: Operation<Action, Result>
    readonly open: ReadonlyArray<Operation<Action, Result>>
    readonly prefix: ReadonlyArray<Operation<Action, Result>>
    readonly states: ReadonlyArray<State>
  }

/** The furthest stage reached, with one order that leads there and all possible states. */
interface Furthest<State, Action, Result> {
  readonly stage: number
  readonly linearized: Linearized<Action, Result> | undefined
  readonly states: Map<string | number, State>
}

/** Searches for a linearization. Stops after `maxStates` choice points. */
export const search = <State, Action, Result>(
  model: Model<State, Action, Result>,
  operations: ReadonlyArray<Operation<Action, Result>>,
  maxStates: number
): Found<State, Action, Result> => {
  const calls = prepare(model, operations)
  const identify = model.identify ?? plainIdentity
  const seen = seenBefore<State, Action, Result>(identify)
  const stack: Array<Choice<State, Action, Result>> = []
  let furthest: Furthest<State, Action, Result> = { stage: -1, linearized: undefined, states: new Map() }
  let visited = 0
  let hasBacktracked = false

  let position: Position<State, Action, Result> | undefined = initialPosition(model)
  while (true) {
    if (position !== undefined) {
      const at = settle(model, calls, position)
      if (at.stage === calls.stages.length) return { _tag: "Order" }
      if (at.stage > furthest.stage) furthest = { stage: at.stage, linearized: at.linearized, states: new Map() }
      if (at.stage === furthest.stage) furthest.states.set(identify(at.state), at.state)
      if (!seen(hasBacktracked ? canonical(calls, at) : at)) {
        visited = visited + 1
        if (visited > maxStates) return { _tag: "Exhausted" }
        stack.push({ at, last: undefined, others: undefined, isStarted: false })
      }
    }
    const choice = stack.at(-1)
    if (choice === undefined) return none(calls, furthest)
    position = nextOf(model, calls, choice)
    if (position === undefined) {
      stack.pop()
      hasBacktracked = true
    }
  }
}

/** Strings and numbers are their own key. Other states are keyed by their JSON. */
export const plainIdentity = (state: unknown): string | number =>
  typeof state === "string" || typeof state === "number" ? state : JSON.stringify(state) ?? "nothing"

const initialPosition = <State, Action, Result>({ initial: state }: Model<State, Action, Result>) =>
  ({ stage: 0, state, settled: 0n, used: 0n, linearized: undefined, isUnseen: false }) satisfies Position<
    State,
    Action,
    Result
  >

/** Linearizes the reads whose results match, and advances through all stages that have no choice. */
const settle = <State, Action, Result>(
  model: Model<State, Action, Result>,
  { stages }: Calls<Action, Result>,
  position: Position<State, Action, Result>
): Position<State, Action, Result> => {
  const { state } = position
  let { isUnseen, linearized, settled, stage, used } = position
  for (let current = stages[stage]; current !== undefined; current = stages[stage]) {
    const { due, open } = current
    for (const call of open) {
      if (!call.isRead || (settled & call.bit) !== 0n || linearize(model, state, call) === undefined) continue
      settled |= call.bit
      linearized = { call, isHidden: false, before: linearized }
      isUnseen = false
    }
    const isFree = due.isBlind && (used & due.bit) === 0n
    if ((settled & due.bit) === 0n || isFree) break
    settled &= ~due.bit
    used &= ~due.bit
    isUnseen = false
    stage += 1
  }
  return { stage, state, settled, used, linearized, isUnseen }
}

/** Memoizes positions. The returned function reports whether an earlier position covers a new one. */
const seenBefore = <State, Action, Result>(identify: (state: State) => string | number) => {
  const stages = new Map<number, Map<string | number, Array<Position<State, Action, Result>>>>()
  return (position: Position<State, Action, Result>): boolean => {
    const states = stages.get(position.stage) ?? new Map<string | number, Array<Position<State, Action, Result>>>()
    const key = identify(position.state)
    const known = states.get(key) ?? []
    if (known.some((other) => covers(other, position))) return true
    stages.set(position.stage, states.set(key, known))
    known.push(position)
    return false
  }
}

/**
 * Normalizes `used`, so that equivalent positions compare equal. For example, if one of three interchangeable calls is
 * used, the result marks the first of the three as used. Normalization scans all calls of unknown outcome, so the
 * search skips it until the first backtrack.
 */
const canonical = <State, Action, Result>(
  { kindOf, stages, unknown }: Calls<Action, Result>,
  position: Position<State, Action, Result>
): Position<State, Action, Result> => {
  const stage = stages[position.stage]
  const moment = stage?.due.operation.returned ?? Number.POSITIVE_INFINITY
  const firstUnused = new Map<string, Array<bigint>>()
  let { used } = position
  for (let index = 0; index < (stage?.unknown ?? 0); index++) {
    const call = unknown[index]
    if (call === undefined) continue
    const kind = kindOf(call.operation.action, moment)
    const free = firstUnused.get(kind) ?? []
    firstUnused.set(kind, free)
    const instead = (used & call.bit) === 0n ? undefined : free.shift()
    if (instead !== undefined) used = (used & ~call.bit) | instead
    if ((used & call.bit) === 0n) free.push(call.bit)
  }
  return { ...position, used }
}

const covers = <State, Action, Result>(
  one: Position<State, Action, Result>,
  other: Position<State, Action, Result>
): boolean =>
  (one.settled & other.settled) === other.settled && (one.used & other.used) === one.used &&
  (!one.isUnseen || other.isUnseen)

/** Returns the next position to try, or undefined if all were tried. */
const nextOf = <State, Action, Result>(
  model: Model<State, Action, Result>,
  calls: Calls<Action, Result>,
  choice: Choice<State, Action, Result>
): Position<State, Action, Result> | undefined => {
  const { at } = choice
  const stage = calls.stages[at.stage]
  if (stage === undefined) return undefined
  if (!choice.isStarted) {
    choice.isStarted = true
    const visible = stage.due.isRead ? undefined : step(model, stage, at, stage.due)
    const hidden = (at.settled & stage.due.bit) === 0n ? undefined : hide(at, stage.due)
    const isVisibleFirst = hidden === undefined || isSeenNext(model, calls, at, visible)
    choice.last = isVisibleFirst ? hidden : visible
    const first = isVisibleFirst ? visible : hidden
    if (first !== undefined) return first
  }
  choice.others ??= [...(choice.last === undefined ? [] : [choice.last]), ...othersAt(model, calls, stage, at)]
  return choice.others.pop()
}

/** Heuristic for which choice to try first. Returns true if upcoming reads suggest the state `after`, not `before`. */
const isSeenNext = <State, Action, Result>(
  model: Model<State, Action, Result>,
  { stages }: Calls<Action, Result>,
  before: Position<State, Action, Result>,
  after: Position<State, Action, Result> | undefined
): boolean => {
  if (after === undefined) return false
  const horizon = Math.min(stages.length, before.stage + 2 * (stages[before.stage]?.open.length ?? 0))
  for (let stage = before.stage + 1; stage < horizon; stage++) {
    const due = stages[stage]?.due
    if (due === undefined || !due.isRead || (before.settled & due.bit) !== 0n) continue
    const fitsAfter = linearize(model, after.state, due) !== undefined
    if (fitsAfter !== (linearize(model, before.state, due) !== undefined)) return fitsAfter
  }
  return false
}

/** Skips a free call, treating it as overwritten, and advances to the next stage. */
const hide = <State, Action, Result>(
  at: Position<State, Action, Result>,
  call: Call<Action, Result>
): Position<State, Action, Result> => {
  const linearized = { call, isHidden: true, before: at.linearized }
  return { ...at, stage: at.stage + 1, settled: at.settled & ~call.bit, linearized, isUnseen: false }
}

/** Linearizes a call visibly, if its result matches. */
const step = <State, Action, Result>(
  model: Model<State, Action, Result>,
  { open }: Stage<Action, Result>,
  at: Position<State, Action, Result>,
  call: Call<Action, Result>
): Position<State, Action, Result> | undefined => {
  const after = linearize(model, at.state, call)
  if (after === undefined) return undefined
  let settled = call.expected === undefined ? at.settled : at.settled | call.bit
  if (call.isBlind) { for (const other of open) if (other.isBlind) settled |= other.bit }
  const linearized = { call, isHidden: false, before: at.linearized }
  return { stage: at.stage, state: after.state, settled, used: at.used | call.bit, linearized, isUnseen: call.isBlind }
}

/** Tries each call that may precede the due call, preferring calls that make the due call's result match. */
const othersAt = <State, Action, Result>(
  model: Model<State, Action, Result>,
  calls: Calls<Action, Result>,
  stage: Stage<Action, Result>,
  at: Position<State, Action, Result>
): Array<Position<State, Action, Result>> => {
  const { due, open } = stage
  const candidates = candidatesAt(calls, stage, at)
  const observers = [...open.filter((call) => call.isRead && (at.settled & call.bit) === 0n), ...candidates]
    .filter((call) => !call.isBlind)
  const helpful: Array<Position<State, Action, Result>> = []
  const others: Array<Position<State, Action, Result>> = []
  for (const call of candidates) {
    if (call === due || (call.isBlind && at.isUnseen)) continue
    const next = step(model, stage, at, call)
    if (next === undefined) continue
    const isSeen = () => observers.some((observer) => observes(model, next.state, observer))
    if (call.isBlind && !isSeen()) continue
    if (linearize(model, next.state, due) === undefined) others.push(next)
    else helpful.push(next)
  }
  return [...others, ...helpful]
}

/** Whether the call can be linearized in this state. A call of unknown outcome must also change the state. */
const observes = <State, Action, Result>(
  model: Model<State, Action, Result>,
  state: State,
  call: Call<Action, Result>
) => {
  const after = linearize(model, state, call)
  return after !== undefined && (call.expected !== undefined || !Equal.equals(after.state, state))
}

/** Returns the writes that were invoked but are not in `used`. Of interchangeable calls, keeps only the first. */
const candidatesAt = <State, Action, Result>(
  { kindOf, unknown }: Calls<Action, Result>,
  { due, open, unknown: invokedCount }: Stage<Action, Result>,
  { used }: Position<State, Action, Result>
): ReadonlyArray<Call<Action, Result>> => {
  const candidates = open.filter((call) => !call.isRead && (used & call.bit) === 0n)
  const kinds = new Set<string>()
  const moment = due.operation.returned ?? Number.POSITIVE_INFINITY
  for (let index = 0; index < invokedCount; index++) {
    const call = unknown[index]
    if (call === undefined || (used & call.bit) !== 0n) continue
    const kind = kindOf(call.operation.action, moment)
    if (kinds.has(kind)) continue
    kinds.add(kind)
    candidates.push(call)
  }
  return candidates
}

const none = <State, Action, Result>(
  { stages }: Calls<Action, Result>,
  furthest: Furthest<State, Action, Result>
): Found<State, Action, Result> => {
  const stage = stages[furthest.stage]
  if (stage === undefined) throw new Error("the search failed without reaching a stage")
  return {
    _tag: "None",
    stuck: stage.due.operation,
    open: stage.open.filter((call) => call !== stage.due).map(({ operation }) => operation),
    prefix: inOrder(furthest.linearized),
    states: [...furthest.states.values()]
  }
}

/** Returns the linearized calls in order. Hidden calls come directly before the blind call that hid them. */
const inOrder = <Action, Result>(
  last: Linearized<Action, Result> | undefined
): ReadonlyArray<Operation<Action, Result>> => {
  const backwards: Array<Operation<Action, Result>> = []
  let hidden: Array<Operation<Action, Result>> = []
  for (let linearized = last; linearized !== undefined; linearized = linearized.before) {
    const { call, isHidden } = linearized
    if (isHidden) hidden.push(call.operation)
    else backwards.push(call.operation)
    if (isHidden || !call.isBlind) continue
    backwards.push(...hidden)
    hidden = []
  }
  return backwards.reverse()
}
