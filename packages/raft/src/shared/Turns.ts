/**
 * Lines of callers who wait in the state of a service, and whose turn it is.
 *
 * Callers who want the same thing, for instance a lock, stand in one line, each with a ticket. When there is something
 * for them, the service calls as many as there are things. A caller that is called asks again with its ticket, and is
 * served. So a release wakes one caller. The log has an entry for each one that joins, and one for each that is served.
 *
 * A caller that is called and does not ask has died or given up. It loses its place, and twice as many are called as
 * before, so that a line of dead callers is soon over.
 *
 * All functions are pure, and `now` is the time that the functions of a service get.
 *
 * @since 0.1.0
 */
import type * as Effect from "effect/Effect"
import * as HashMap from "effect/HashMap"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as SessionKey from "../internal/commands/sessions/sessionKey.ts"
import * as SortedMap from "../SortedMap.ts"

const { Boolean: Flag, Finite, Int, Null, String: Text, Struct, Tuple } = Schema

const Waiter = Struct({
  ticket: Text,
  /** When the caller loses its place if it has not asked again. */
  until: Finite,
  isCalled: Flag
})
type Waiter = typeof Waiter.Type

/**
 * All lines of a service, for its state.
 *
 * @category schemas
 * @since 0.1.0
 */
export const Turns = Struct({
  /** By the name of the line and the place in it. */
  waiters: SortedMap.schema(Tuple([Text, Int]), Waiter),
  /** The place of each ticket in its line. */
  places: SortedMap.schema(Tuple([Text, Text]), Int),
  /** When each caller loses its place. */
  ends: SortedMap.schema(Tuple([Finite, Text, Int]), Null),
  /** How often in a row nobody has answered a call, for each line where that has happened. */
  missed: Schema.HashMap(Text, Int),
  /** The place for the next one who joins a line. */
  nextPlace: Int
})
/**
 * @category models
 * @since 0.1.0
 */
export type Turns = typeof Turns.Type

/**
 * @category constructors
 * @since 0.1.0
 */
export const empty: Turns = {
  waiters: SortedMap.empty(),
  places: SortedMap.empty(),
  ends: SortedMap.empty(),
  missed: HashMap.empty(),
  nextPlace: 0
}

/**
 * Times in milliseconds.
 *
 * - `answer`: how long a caller that is called has to ask. It may have to find another member first.
 * - `stay`: how long a caller that is not called keeps its place. It must ask again before.
 */
const times = { answer: 3000, stay: 86_400_000 }

/**
 * After so many milliseconds a caller asks again, though it was not called. It keeps its place by that.
 *
 * @category constants
 * @since 0.1.0
 */
export const patience: number = times.stay / 3

/** So many callers of one line are called at a time. */
const maxCalled = 64

/** So many callers lose their places in one go. */
const bite = 1000

/**
 * Draws a ticket that no other caller has, also if programs use the same random numbers.
 *
 * @category constructors
 * @since 0.1.0
 */
export const drawTicket: Effect.Effect<string> = SessionKey.drawName

const lineOf = (name: string): SortedMap.Range => ({ from: [name], to: [`${name}\u0000`] })

const find = ({ places, waiters }: Turns, name: string, ticket: string): readonly [number, Waiter] | undefined => {
  const place = Option.getOrUndefined(SortedMap.get(places, [name, ticket]))
  if (place === undefined) return undefined
  const waiter = Option.getOrUndefined(SortedMap.get(waiters, [name, place]))
  return waiter && [place, waiter]
}

const put = (turns: Turns, name: string, place: number, waiter: Waiter): Turns => {
  const before = Option.getOrUndefined(SortedMap.get(turns.waiters, [name, place]))
  const ends = before === undefined ? turns.ends : SortedMap.remove(turns.ends, [before.until, name, place])
  return {
    ...turns,
    waiters: SortedMap.set(turns.waiters, [name, place], waiter),
    places: SortedMap.set(turns.places, [name, waiter.ticket], place),
    ends: SortedMap.set(ends, [waiter.until, name, place], null)
  }
}

/**
 * Returns how many callers stand in a line.
 *
 * @category getters
 * @since 0.1.0
 */
export const length = ({ waiters }: Turns, name: string): number =>
  SortedMap.countBefore(waiters, [`${name}\u0000`]) - SortedMap.countBefore(waiters, [name])

/**
 * Adds a caller to the end of a line. One that stands in it keeps its place, and is no longer called.
 *
 * @category transforming
 * @since 0.1.0
 */
export const join = (turns: Turns, name: string, ticket: string, now: number): Turns => {
  const waiter = { ticket, until: now + times.stay, isCalled: false }
  const [place] = find(turns, name, ticket) ?? []
  return place === undefined
    ? { ...put(turns, name, turns.nextPlace, waiter), nextPlace: turns.nextPlace + 1 }
    : put(turns, name, place, waiter)
}

/**
 * Removes a caller from a line, if it stands there.
 *
 * @category transforming
 * @since 0.1.0
 */
export const leave = (turns: Turns, name: string, ticket: string): Turns => {
  const [place, waiter] = find(turns, name, ticket) ?? []
  if (place === undefined || waiter === undefined) return turns
  const left = {
    ...turns,
    waiters: SortedMap.remove(turns.waiters, [name, place]),
    places: SortedMap.remove(turns.places, [name, ticket]),
    ends: SortedMap.remove(turns.ends, [waiter.until, name, place])
  }
  return length(left, name) > 0 ? left : { ...left, missed: HashMap.remove(left.missed, name) }
}

/**
 * Removes a caller from a line, because it gets what it has waited for.
 *
 * @category transforming
 * @since 0.1.0
 */
export const serve = (turns: Turns, name: string, ticket: string): Turns => {
  const [first] = SortedMap.range(turns.waiters, lineOf(name))
  const left = leave(turns, name, ticket)
  // Those who stand before it were called as well, and have not asked yet. They may be dead.
  const isFirst = first?.[1].ticket === ticket
  return isFirst && HashMap.has(left.missed, name) ? { ...left, missed: HashMap.remove(left.missed, name) } : left
}

/**
 * Whether a caller that asks is served, if there are `free` things. One that does not stand in the line is served if
 * there are enough for all who do.
 *
 * @category getters
 * @since 0.1.0
 */
export const isTurn = (turns: Turns, name: string, ticket: string, free: number): boolean => {
  const [, waiter] = find(turns, name, ticket) ?? []
  return free > 0 && (waiter === undefined ? free > length(turns, name) : waiter.isCalled)
}

/**
 * Whether a caller that waits must ask again: it is called, or it has lost its place.
 *
 * @category getters
 * @since 0.1.0
 */
export const mustAsk = (turns: Turns, name: string, ticket: string): boolean =>
  find(turns, name, ticket)?.[1].isCalled ?? true

/**
 * Calls the first callers of a line, if there are `free` things for them. A service does this whenever something has
 * become free, and whenever a caller has left the line.
 *
 * @category transforming
 * @since 0.1.0
 */
export const call = (turns: Turns, name: string, free: number, now: number): Turns => {
  if (free <= 0) return turns
  const missed = Option.getOrElse(HashMap.get(turns.missed, name), () => 0)
  let left = Math.min(maxCalled, free * 2 ** missed)
  let next = turns
  for (const [[, place], waiter] of SortedMap.range(turns.waiters, lineOf(name))) {
    if (!waiter.isCalled) next = put(next, name, place, { ...waiter, isCalled: true, until: now + times.answer })
    if (--left === 0) break
  }
  return next
}

/**
 * When the next caller loses its place, for `due`.
 *
 * @category getters
 * @since 0.1.0
 */
export const due = ({ ends }: Turns): number =>
  Option.match(SortedMap.first(ends), { onNone: () => Number.POSITIVE_INFINITY, onSome: ([[until]]) => until })

/**
 * Removes the callers that have not asked in time, for `onDue`. Returns the names of their lines, too: call the next
 * ones there.
 *
 * @category transforming
 * @since 0.1.0
 */
export const expire = (turns: Turns, now: number): readonly [turns: Turns, names: ReadonlySet<string>] => {
  const names = new Set<string>()
  const silent = new Set<string>()
  let next = turns
  let left = bite
  for (const [[, name, place]] of SortedMap.range(turns.ends, { to: [now + 1] })) {
    const waiter = Option.getOrUndefined(SortedMap.get(turns.waiters, [name, place]))
    if (waiter === undefined) continue
    if (waiter.isCalled) silent.add(name)
    names.add(name)
    next = leave(next, name, waiter.ticket)
    if (--left === 0) break
  }
  for (const name of silent) {
    if (length(next, name) === 0) continue
    const missed = Option.getOrElse(HashMap.get(next.missed, name), () => 0)
    next = { ...next, missed: HashMap.set(next.missed, name, missed + 1) }
  }
  return [next, names]
}
