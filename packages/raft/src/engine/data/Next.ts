/** The result of a step, and the helpers that rules use to build it. */
import * as Durability from "./Durability.ts"
import type { Boundary, Log, Snapshot } from "./Log.ts"
import type { Index, NodeId } from "./LogPosition.ts"
import type { Message } from "./Message.ts"
import type { Append, Chunk, Output, Write } from "./Output.ts"
import type { HardState, Role, State } from "./State.ts"

/** The new state and the outputs for the driver to execute. */
export type Next = readonly [state: State, outputs: ReadonlyArray<Output>]

/**
 * A rule that runs after every input. It returns `undefined` if it has nothing to do, which avoids copying the state.
 *
 * @stability experimental
 */
export type FollowUp = (state: State) => Next | undefined

const nothing: ReadonlyArray<Output> = []

/** Creates a result from a state and its outputs. */
export const next = (state: State, ...outputs: ReadonlyArray<Output>): Next => [
  state,
  outputs.length === 0 ? nothing : outputs
]

/** A mutable accumulator for the state and outputs of consecutive rules. Private to the code that runs the rules. */
export interface Turn {
  state: State
  readonly outputs: Array<Output>
}

/** Creates an accumulator with no outputs. */
export const begin = (state: State): Turn => ({ state, outputs: [] })

/** Adds a rule's result, if any, to the accumulator. */
export const take = (turn: Turn, result: Next | undefined): void => {
  if (result !== undefined) collect(turn, result)
}

// Separate so that `take` stays small enough for V8 to inline. Most rules return nothing.
const collect = (turn: Turn, [after, outputs]: Next): void => {
  turn.state = after
  for (const output of outputs) turn.outputs.push(output)
}

/** Composes rules from left to right, collecting their outputs in order. */
export const flow = (...steps: ReadonlyArray<FollowUp>) => (state: State): Next => {
  const turn = begin(state)
  for (const step of steps) take(turn, step(turn.state))
  return [turn.state, turn.outputs]
}

/** The contents of a write, and the state fields that change with it. */
export interface WriteParts {
  /** The new log, if it changes. */
  readonly log?: Log
  /** The new commit index, if it changes. */
  readonly commit?: Index
  readonly hardState?: true
  readonly isRepaired?: true
  readonly truncateAfter?: Index
  readonly append?: Append
  readonly boundary?: Boundary
  readonly chunk?: Chunk
  readonly snapshot?: Snapshot
}

/** Issues one atomic write. */
export const write = <R extends Role>(state: State<R>, change: WriteParts): readonly [State<R>, Write] => {
  const { commit, log = state.log, truncateAfter: keeps = Durability.everything } = change
  const hardState = change.hardState === true ? { term: state.term, votedFor: state.votedFor } : undefined
  const durability = Durability.issue(state.durability, { last: log.last, keeps, hardState: hardState !== undefined })
  return [
    { ...state, log, durability, commit: commit ?? state.commit },
    written(durability.issued, change, hardState)
  ]
}

/** Builds the output for an issued write. */
export const written = (
  write: Durability.WriteId,
  { append, boundary, chunk, isRepaired, snapshot, truncateAfter }: WriteParts,
  hardState?: HardState
): Write => ({
  _tag: "Write",
  write,
  hardState,
  truncateAfter,
  append,
  boundary,
  chunk,
  snapshot,
  isRepaired
})

/**
 * Builds a `Send` output. The message waits for write number `after`, and for any pending write of the term or vote.
 */
export const send = (state: State, to: NodeId, message: Message, after: Durability.WriteId = 0): Output => {
  const needed = Math.max(after, state.durability.hardStateWrite)
  return { _tag: "Send", to, message, after: needed > state.durability.persisted ? needed : 0 }
}

/** The `cause` of an error that a restart would not fix. */
export const lasting = "the node would stop again after a restart"

/** Throws, for use where continuing could lose acknowledged data. The driver stops the node with `Fatal`. */
export const halt = (reason: string, cause?: typeof lasting): never => {
  throw new Error(`raft: ${reason}`, cause && { cause })
}
