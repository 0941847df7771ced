/**
 * The state of a `ReplicatedRef`: its value, which write it comes from, and who waits to change it.
 *
 * Each write has a name that its caller has drawn. A caller that has computed a new value names the write whose value
 * it has read, and writes only if there was none since. Those that come too late stand in a line, and read the value
 * again when it is their turn. So each computes its value twice at most, unless others use `set` meanwhile.
 */
import * as Schema from "effect/Schema"
import * as Turns from "../../shared/Turns.ts"
import * as SortedMap from "../../SortedMap.ts"

/** The schema of the state, for values of a schema. */
export const stateOf = <A>(value: Schema.Codec<A, unknown>) =>
  Schema.Struct({
    value,
    /** The name of the write that the value comes from. The initial value has "". */
    write: Schema.String,
    /** Those who wait. It is missing until somebody has waited. */
    turns: Schema.optionalKey(Turns.Turns)
  })

export interface State<out A> {
  readonly value: A
  readonly write: string
  readonly turns?: Turns.Turns
}

/** There is one line in each ref. */
const line = ""

/** Changes the line, and calls the first one in it. */
const inLine = <A>(state: State<A>, now: number, change: (turns: Turns.Turns) => Turns.Turns): State<A> => {
  const { turns = Turns.empty } = state
  const next = Turns.call(change(turns), line, 1, now)
  return next === turns ? state : { ...state, turns: next }
}

/**
 * Whether a caller may read the value in order to change it. One that does not stand in the line may if it is empty.
 */
export const isTurn = <A>({ turns = Turns.empty }: State<A>, ticket: string): boolean =>
  Turns.isTurn(turns, line, ticket, 1)

/** Whether a caller in the line must ask again: it is its turn, or it has lost its place. */
export const mustAsk = <A>({ turns = Turns.empty }: State<A>, ticket: string): boolean =>
  Turns.mustAsk(turns, line, ticket)

export const join = <A>(state: State<A>, ticket: string, now: number): State<A> =>
  inLine(state, now, (turns) => Turns.join(turns, line, ticket, now))

/** Gives the one whose turn it is more time. */
export const stay = <A>(state: State<A>, ticket: string, now: number): State<A> =>
  state.turns !== undefined && SortedMap.has(state.turns.places, [line, ticket]) ? join(state, ticket, now) : state

export const leave = <A>(state: State<A>, ticket: string, now: number): State<A> =>
  state.turns === undefined ? state : inLine(state, now, (turns) => Turns.leave(turns, line, ticket))

interface Write<out A> {
  readonly name: string
  readonly value: A
  /** The write that the value must still come from. Without it the value is written in any case. */
  readonly after?: string
}

/** Writes a value, and says whether that was possible. */
export const write = <A>(
  state: State<A>,
  { after, name, value }: Write<A>,
  now: number
): readonly [State<A>, isWritten: boolean] => {
  if (after !== undefined && after !== state.write) return [state, false]
  const written = { ...state, value, write: name }
  return [state.turns === undefined ? written : inLine(written, now, (turns) => Turns.serve(turns, line, name)), true]
}

export const due = <A>({ turns = Turns.empty }: State<A>): number => Turns.due(turns)

export const onDue = <A>(state: State<A>, now: number): State<A> =>
  state.turns === undefined ? state : inLine(state, now, (turns) => Turns.expire(turns, now)[0])
