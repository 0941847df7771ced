/**
 * FIFO wait queues stored in the replicated state of a service.
 *
 * Callers that wait for the same resource, such as a lock, join one queue, each with a unique ticket. When resources
 * become free, the service wakes (`call`) one waiter per resource, which avoids a thundering herd. A woken waiter
 * retries with its ticket and is served. Each waiter costs one log entry to join and one to be served.
 *
 * A woken waiter that does not retry in time has crashed or given up, and is removed. The service then probes the
 * queue: it wakes all remaining waiters, and each must retry to keep its position. Dead waiters thus expire together
 * instead of one by one.
 *
 * Older logs have no probes. There, if a woken waiter does not retry (a missed wake-up), the queue wakes twice as many
 * waiters, and serves the first to retry. That rule applies until the log contains the service's `EnableProbes`
 * command, so that older entries replay unchanged.
 *
 * The queue operations are pure, and `now` is the cluster time that a service's handlers receive.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as HashMap from "effect/HashMap"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as SessionKey from "../internal/commands/sessions/sessionKey.ts"
import { Unknown } from "../RaftError.ts"
import * as InternalCommands from "../shared/InternalCommands.ts"
import * as SortedMap from "../SortedMap.ts"

const { Boolean: Flag, Finite, Int, Null, String: Text, Struct, Tuple } = Schema

const Waiter = Struct({
  ticket: Text,
  /** The time at which the waiter expires unless it retries. */
  until: Finite,
  isCalled: Flag
})
type Waiter = typeof Waiter.Type

/**
 * The schema of all wait queues of a service, to embed in its state.
 *
 * @category schemas
 */
export const Turns = Struct({
  /** The waiters, keyed by queue name and position. */
  waiters: SortedMap.schema(Tuple([Text, Int]), Waiter),
  /** The position of each waiter, keyed by queue name and ticket. */
  places: SortedMap.schema(Tuple([Text, Text]), Int),
  /** The waiters, ordered by expiry time. */
  ends: SortedMap.schema(Tuple([Finite, Text, Int]), Null),
  /** The number of consecutive missed wake-ups of each queue, if not zero. Empty after `EnableProbes`. */
  missed: Schema.HashMap(Text, Int),
  /** The position to assign to the next waiter. */
  nextPlace: Int,
  /** The deadline of the latest probe of each queue. Absent until `EnableProbes`. */
  probes: Schema.optionalKey(Schema.HashMap(Text, Finite))
})
/**
 * All wait queues of a service.
 *
 * @category models
 */
export type Turns = typeof Turns.Type

/**
 * The initial value, with no waiters.
 *
 * @category constructors
 */
export const empty: Turns = {
  waiters: SortedMap.empty(),
  places: SortedMap.empty(),
  ends: SortedMap.empty(),
  missed: HashMap.empty(),
  nextPlace: 0
}

/**
 * Timeouts in milliseconds.
 *
 * - `woken`: the time within which a woken waiter must retry. The waiter may need to fail over to another member first.
 * - `idle`: how long any other waiter keeps its position without retrying.
 */
const timeouts = { woken: 3000, idle: 86_400_000 }

/**
 * The interval in milliseconds at which a waiter should retry even if it was not woken, to keep its position.
 *
 * @category constants
 */
export const patience: number = timeouts.idle / 3

/** The maximum number of waiters woken at a time in one queue. */
const maxWoken = 64

/** The maximum number of waiters that one call of `expire` removes. */
const maxExpired = 1000

/**
 * Generates a unique ticket, even if several processes use the same random seed.
 *
 * @category constructors
 */
export const drawTicket: Effect.Effect<string> = SessionKey.generateClientId

/**
 * The ticket of a caller that requests a lease.
 *
 * A retry with the same ticket renews the lease. If all responses are lost, the caller would keep renewing a lease
 * without ever learning that it holds the lease. The caller therefore releases its ticket after two consecutive
 * `Unknown` outcomes. Once the release is acknowledged, the caller continues with a new ticket, because a duplicate
 * release may still be in flight.
 *
 * @category models
 */
export interface LeaseTicket<ReleaseError> {
  /** The only ticket that may hold the lease. */
  readonly current: () => string
  /**
   * Sends a request that may acquire the lease. If the old ticket must be released first and that release fails, the
   * request is not sent.
   */
  readonly use: <A, E, R>(request: (ticket: string) => Effect.Effect<A, E, R>) => Effect.Effect<A, E | ReleaseError, R>
}

const maxUnanswered = 2

/**
 * Creates a `LeaseTicket`. `release` gives up the lease or queue position of a ticket.
 *
 * @category constructors
 */
export const leaseTicket = <E>(release: (ticket: string) => Effect.Effect<void, E>): Effect.Effect<LeaseTicket<E>> =>
  Effect.map(drawTicket, (first): LeaseTicket<E> => {
    let ticket = first
    let unanswered = 0
    const replace = Effect.map(drawTicket, (next) => {
      ticket = next
      unanswered = 0
    })
    return {
      current: () => ticket,
      use: (request) =>
        Effect.suspend(() => unanswered < maxUnanswered ? Effect.void : Effect.andThen(release(ticket), replace)).pipe(
          Effect.flatMap(() => request(ticket)),
          Effect.tap(() => Effect.sync(() => unanswered = 0)),
          Effect.tapError((error) => Effect.sync(() => unanswered += error instanceof Unknown ? 1 : 0))
        )
    }
  })

const queueRange = (name: string): SortedMap.Range => ({ from: [name], to: [`${name}\u0000`] })

const find = ({ places, waiters }: Turns, name: string, ticket: string): readonly [number, Waiter] | undefined => {
  const position = Option.getOrUndefined(SortedMap.get(places, [name, ticket]))
  if (position === undefined) return undefined
  const waiter = Option.getOrUndefined(SortedMap.get(waiters, [name, position]))
  return waiter && [position, waiter]
}

const put = (turns: Turns, name: string, position: number, waiter: Waiter): Turns => {
  const before = Option.getOrUndefined(SortedMap.get(turns.waiters, [name, position]))
  const ends = before === undefined ? turns.ends : SortedMap.remove(turns.ends, [before.until, name, position])
  return {
    ...turns,
    waiters: SortedMap.set(turns.waiters, [name, position], waiter),
    places: SortedMap.set(turns.places, [name, waiter.ticket], position),
    ends: SortedMap.set(ends, [waiter.until, name, position], null)
  }
}

/**
 * Returns the number of waiters in a queue.
 *
 * @category getters
 */
export const length = ({ waiters }: Turns, name: string): number =>
  SortedMap.countBefore(waiters, [`${name}\u0000`]) - SortedMap.countBefore(waiters, [name])

/**
 * Appends a waiter to a queue. An existing waiter keeps its position, and is no longer marked as woken.
 *
 * @category transforming
 */
export const join = (turns: Turns, name: string, ticket: string, now: number): Turns => {
  const waiter = { ticket, until: now + timeouts.idle, isCalled: false }
  const [position] = find(turns, name, ticket) ?? []
  return position === undefined
    ? { ...put(turns, name, turns.nextPlace, waiter), nextPlace: turns.nextPlace + 1 }
    : put(turns, name, position, waiter)
}

/**
 * Removes a waiter from a queue, if present.
 *
 * @category transforming
 */
export const leave = (turns: Turns, name: string, ticket: string): Turns => {
  const [position, waiter] = find(turns, name, ticket) ?? []
  if (position === undefined || waiter === undefined) return turns
  const remaining = {
    ...turns,
    waiters: SortedMap.remove(turns.waiters, [name, position]),
    places: SortedMap.remove(turns.places, [name, ticket]),
    ends: SortedMap.remove(turns.ends, [waiter.until, name, position])
  }
  if (length(remaining, name) > 0) return remaining
  const { missed, probes } = remaining
  return { ...remaining, missed: HashMap.remove(missed, name), ...(probes && { probes: HashMap.remove(probes, name) }) }
}

/**
 * Removes a waiter from a queue because it has acquired the resource.
 *
 * @category transforming
 */
export const serve = (turns: Turns, name: string, ticket: string): Turns => {
  const [first] = SortedMap.range(turns.waiters, queueRange(name))
  const next = leave(turns, name, ticket)
  // Reset the miss count only if this waiter was first. Any waiters ahead of it have not retried and may be dead.
  const isFirst = first?.[1].ticket === ticket
  return isFirst && HashMap.has(next.missed, name) ? { ...next, missed: HashMap.remove(next.missed, name) } : next
}

/**
 * Checks whether a caller may be served when `free` resources are available. A waiter must have been woken. A probe
 * wakes all waiters, so with probes enabled, the waiter must also be among the first `free` in the queue. A caller that
 * is not in the queue is served only if there are more resources than waiters.
 *
 * @category getters
 */
export const isTurn = (turns: Turns, name: string, ticket: string, free: number): boolean => {
  const [position, waiter] = find(turns, name, ticket) ?? []
  if (position === undefined || waiter === undefined) return free > length(turns, name)
  const ahead = hasProbes(turns)
    ? SortedMap.countBefore(turns.waiters, [name, position]) - SortedMap.countBefore(turns.waiters, [name])
    : 0
  return waiter.isCalled && free > ahead
}

/**
 * Checks whether a waiter must retry, because it was woken or is no longer in the queue.
 *
 * @category getters
 */
export const mustAsk = (turns: Turns, name: string, ticket: string): boolean =>
  find(turns, name, ticket)?.[1].isCalled ?? true

/**
 * Wakes the first waiters of a queue when `free` resources are available. Call it whenever a resource becomes free or a
 * waiter leaves the queue.
 *
 * @category transforming
 */
export const call = (turns: Turns, name: string, free: number, now: number): Turns => {
  if (free <= 0) return turns
  const missed = Option.getOrElse(HashMap.get(turns.missed, name), () => 0)
  return wakeFirst(turns, name, Math.min(maxWoken, free * 2 ** missed), now)
}

const wakeFirst = (turns: Turns, name: string, count: number, now: number): Turns => {
  let remaining = count
  let next = turns
  for (const [[, position], waiter] of SortedMap.range(turns.waiters, queueRange(name))) {
    if (!waiter.isCalled) next = put(next, name, position, { ...waiter, isCalled: true, until: now + timeouts.woken })
    if (--remaining === 0) break
  }
  return next
}

/**
 * Checks whether `EnableProbes` was applied.
 *
 * @category getters
 */
export const hasProbes = ({ probes }: Turns): boolean => probes !== undefined

/** Switches all queues to probes and strict FIFO order. */
const enableProbes = (turns: Turns = empty): Turns =>
  hasProbes(turns) ? turns : { ...turns, missed: HashMap.empty(), probes: HashMap.empty() }

/**
 * The handler of the internal command `EnableProbes`, for a service whose state has the field `turns`.
 *
 * @category transforming
 */
export const probeHandlers: Record<never, never> = InternalCommands.hide({
  EnableProbes: (state: { readonly turns?: Turns }) => [{ ...state, turns: enableProbes(state.turns) }, undefined]
})

/** The clients whose `EnableProbes` command has succeeded. */
const enabledClients = new WeakSet<object>()

/**
 * Sends `EnableProbes`, unless this client has already sent it successfully. Fails until the cluster has enabled the
 * capability that the command requires. `prepare` runs only if the command is needed.
 *
 * @category running
 */
export const ensureProbes = <E = never>(client: object, prepare: Effect.Effect<unknown, E> = Effect.void) =>
  Effect.gen(function*() {
    if (enabledClients.has(client)) return
    yield* prepare
    yield* InternalCommands.send(client, "EnableProbes")
    enabledClients.add(client)
  })

/** The clients whose `EnableProbes` command is in flight or has succeeded. */
const probingClients = new WeakSet<object>()

/**
 * Sends `EnableProbes` once per client. Call it before waiting. The admission check may postpone the command, and the
 * next waiter then tries again.
 *
 * @category running
 */
export const requestProbes = (client: object): Effect.Effect<void> =>
  Effect.uninterruptibleMask((restore) => {
    if (probingClients.has(client)) return Effect.void
    probingClients.add(client)
    return Effect.map(Effect.exit(restore(ensureProbes(client))), (exit) => {
      if (Exit.isFailure(exit)) probingClients.delete(client)
    })
  })

/**
 * Wakes every waiter of a queue, so that dead waiters expire together. Call it when a process seems to have died. It
 * does nothing before `EnableProbes`.
 *
 * @category transforming
 */
export const probe = (turns: Turns, name: string, now: number): Turns => {
  const count = length(turns, name)
  if (turns.probes === undefined || count === 0) return turns
  return { ...wakeFirst(turns, name, count, now), probes: HashMap.set(turns.probes, name, now + timeouts.woken) }
}

/** Whether a woken waiter expired because of the latest probe. If so, the queue is not probed again. */
const wasProbed = ({ probes }: Turns, name: string, { until }: Waiter): boolean =>
  probes !== undefined && Option.exists(HashMap.get(probes, name), (deadline) => until <= deadline)

/**
 * Returns the time at which the next waiter expires, for a service's `due`.
 *
 * @category getters
 */
export const due = ({ ends }: Turns): number =>
  Option.match(SortedMap.first(ends), { onNone: () => Number.POSITIVE_INFINITY, onSome: ([[until]]) => until })

/**
 * Removes expired waiters, for a service's `onDue`. Also returns the names of the affected queues, whose next waiters
 * should be woken with `call`.
 *
 * @category transforming
 */
export const expire = (turns: Turns, now: number): readonly [turns: Turns, names: ReadonlySet<string>] => {
  const names = new Set<string>()
  const unresponsive = new Set<string>()
  let next = turns
  let remaining = maxExpired
  for (const [[, name, position]] of SortedMap.range(turns.ends, { to: [now + 1] })) {
    const waiter = Option.getOrUndefined(SortedMap.get(turns.waiters, [name, position]))
    if (waiter === undefined) continue
    if (waiter.isCalled && !wasProbed(turns, name, waiter)) unresponsive.add(name)
    names.add(name)
    next = leave(next, name, waiter.ticket)
    if (--remaining === 0) break
  }
  for (const name of unresponsive) {
    if (length(next, name) === 0) continue
    const missed = Option.getOrElse(HashMap.get(next.missed, name), () => 0)
    next = hasProbes(next) ? probe(next, name, now) : { ...next, missed: HashMap.set(next.missed, name, missed + 1) }
  }
  return [next, names]
}
