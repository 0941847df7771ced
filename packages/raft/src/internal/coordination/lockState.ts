/** The state of the locks: who has each of them, and who waits. */
import * as HashMap from "effect/HashMap"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Turns from "../../shared/Turns.ts"
import * as SortedMap from "../../SortedMap.ts"

const Lock = Schema.Struct({
  token: Schema.Int,
  until: Schema.Finite,
  /** By which its owner has waited. If the answer was lost, the owner asks with it again. */
  ticket: Schema.optionalKey(Schema.String)
})
type Lock = typeof Lock.Type

export const State = Schema.Struct({
  locks: Schema.HashMap(Schema.String, Lock),
  /** When each lock ends, with its name. */
  ends: SortedMap.schema(Schema.Tuple([Schema.Finite, Schema.String]), Schema.Boolean),
  /** The greatest token so far. */
  token: Schema.Int,
  /** Those who wait. It is missing until somebody has waited. */
  turns: Schema.optionalKey(Turns.Turns)
})
export type State = typeof State.Type

export const initial: State = { locks: HashMap.empty(), ends: SortedMap.empty(), token: 0 }

/** The payload of `Acquire`. */
interface Request {
  readonly name: string
  readonly millis: number
  readonly at: number
  readonly ticket?: string
}

export const find = ({ locks }: State, name: string): Lock | undefined =>
  Option.getOrUndefined(HashMap.get(locks, name))

/** Calls the next one who waits for a lock, if it is free. */
const callNext = (state: State, name: string, now: number): State =>
  state.turns === undefined || find(state, name) !== undefined
    ? state
    : { ...state, turns: Turns.call(state.turns, name, 1, now) }

const without = (state: State, name: string): State => {
  const lock = find(state, name)
  if (lock === undefined) return state
  const ends = SortedMap.remove(state.ends, [lock.until, name])
  return { ...state, locks: HashMap.remove(state.locks, name), ends }
}

const put = (state: State, name: string, lock: Lock): State => {
  const left = without(state, name)
  return {
    ...left,
    locks: HashMap.set(left.locks, name, lock),
    ends: SortedMap.set(left.ends, [lock.until, name], true),
    token: Math.max(lock.token, state.token)
  }
}

/** Takes a lock that is free. */
export const take = (state: State, request: Request, now: number): readonly [State, token: number] => {
  const { at, millis, name, ticket } = request
  // A cluster that is restored from a backup has forgotten its last tokens, and time has not.
  const token = Math.max(state.token + 1, at)
  return [put(state, name, { token, until: now + millis, ...(ticket !== undefined && { ticket }) }), token]
}

export const renew = (state: State, name: string, until: number): State => {
  const lock = find(state, name)
  return lock === undefined ? state : put(state, name, { ...lock, until })
}

/** Takes a lock if it is the caller's turn. Otherwise the caller waits in line, and gets 0. */
export const takeInTurn = (
  state: State,
  request: Request & { readonly ticket: string },
  now: number
): readonly [State, token: number] => {
  const { millis, name, ticket } = request
  const { turns = Turns.empty } = state
  const lock = find(state, name)
  if (lock?.ticket === ticket) return [renew(state, name, now + millis), lock.token]
  if (lock !== undefined || !Turns.isTurn(turns, name, ticket, 1)) {
    return [callNext({ ...state, turns: Turns.join(turns, name, ticket, now) }, name, now), 0]
  }
  const left = Turns.serve(turns, name, ticket)
  return take(left === turns ? state : { ...state, turns: left }, request, now)
}

/** Gives a lock back. With a ticket the caller also leaves the line, and gives back what it may have got meanwhile. */
export const release = (
  state: State,
  { name, ticket, token }: { readonly name: string; readonly token: number; readonly ticket?: string },
  now: number
): State => {
  const lock = find(state, name)
  const isOwner = lock !== undefined && (lock.token === token || (ticket !== undefined && lock.ticket === ticket))
  const left = isOwner ? without(state, name) : state
  const { turns } = left
  const isWaiting = turns !== undefined && ticket !== undefined
  return callNext(isWaiting ? { ...left, turns: Turns.leave(turns, name, ticket) } : left, name, now)
}

/** What somebody who waits sees: undefined when it must ask again. */
export const tokenFor = ({ token, turns = Turns.empty }: State, name: string, ticket: string): number | undefined =>
  Turns.mustAsk(turns, name, ticket) ? undefined : token

/** The first lock that ends, and when. */
const next = ({ ends }: State): readonly [until: number, name: string] | undefined =>
  Option.getOrUndefined(SortedMap.first(ends))?.[0]

export const due = (state: State): number =>
  Math.min(next(state)?.[0] ?? Number.POSITIVE_INFINITY, Turns.due(state.turns ?? Turns.empty))

export const onDue = (state: State, now: number): State => {
  let left = state
  for (let first = next(left); first !== undefined && first[0] <= now; first = next(left)) {
    left = callNext(without(left, first[1]), first[1], now)
  }
  if (left.turns === undefined || Turns.due(left.turns) > now) return left
  const [turns, names] = Turns.expire(left.turns, now)
  left = { ...left, turns }
  for (const name of names) left = callNext(left, name, now)
  return left
}
