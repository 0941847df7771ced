/**
 * Handlers for runner registration and shard locks. Both expire in cluster time.
 *
 * The `address` in these commands is the runner's process name: see `processNames.ts`.
 */
import * as HashMap from "effect/HashMap"
import * as Option from "effect/Option"
import * as Deduplication from "../../deduplication.ts"
import type { Payload } from "./mailboxesApi.ts"
import type { MailboxesState } from "./mailboxesState.ts"
import { addressOf } from "./processNames.ts"

/** Effect's message IDs contain a 10-bit machine ID. */
const machines = 1024

/**
 * How long an unresponsive runner keeps its machine ID, in milliseconds. The runner might merely be paused, and would
 * then generate message IDs when it resumes.
 */
const machineIdRetention = 86_400_000

export const ownerOf = (state: MailboxesState, shard: string, now: number): string | undefined =>
  Option.getOrUndefined(Option.filter(HashMap.get(state.locks, shard), ({ until }) => until > now))?.owner

/** Returns the lowest unused machine ID. Log entries before `RotateIds` replay with this rule. */
const freeMachine = (runners: MailboxesState["runners"]): number => {
  const taken = new Set(Array.from(HashMap.values(runners), ({ machine }) => machine))
  let machine = 1
  while (taken.has(machine)) machine++
  return machine % machines
}

/**
 * Returns the first unused machine ID after `last`. A runner still generates message IDs after it has unregistered or
 * been evicted, so its machine ID is reused as late as possible. If all machine IDs are in use, returns an expired
 * runner's ID.
 */
const nextMachine = (runners: MailboxesState["runners"], last: number, now: number): number => {
  const expiries = new Map<number, number>()
  for (const { machine, until } of HashMap.values(runners)) {
    expiries.set(machine, Math.max(until, expiries.get(machine) ?? until))
  }
  const rotation = Array.from({ length: machines }, (_, offset) => (last + 1 + offset) % machines)
  return rotation.find((machine) => !expiries.has(machine))
    ?? rotation.find((machine) => (expiries.get(machine) ?? now) <= now)
    ?? (last + 1) % machines
}

export const rotateIds = (state: MailboxesState): MailboxesState =>
  state.lastMachine !== undefined
    ? state
    : { ...state, lastMachine: HashMap.reduce(state.runners, 0, (max, { machine }) => Math.max(max, machine)) }

export const register = (state: MailboxesState, request: Payload<"Register">, now: number) => {
  const { address, isHealthy, millis, once, text } = request
  const known = HashMap.filter(state.runners, ({ until }, each) => each === address || until > now - machineIdRetention)
  const before = Option.getOrUndefined(HashMap.get(known, address))
  const { lastMachine } = state
  const machine = before?.machine ??
    (lastMachine === undefined ? freeMachine(known) : nextMachine(known, lastMachine, now))
  const rotated = lastMachine !== undefined && before === undefined && { lastMachine: machine }
  // A retry must not overwrite a health status that changed after the first attempt.
  const health = Deduplication.isDuplicate(state, once) ? before?.isHealthy ?? isHealthy : isHealthy
  const runners = HashMap.set(known, address, { text, isHealthy: health, machine, until: now + millis })
  return [Deduplication.record({ ...state, ...rotated, runners }, once, now), machine] as const
}

export const unregister = (state: MailboxesState, address: string): MailboxesState => ({
  ...state,
  runners: HashMap.remove(state.runners, address)
})

/** Evicts an unresponsive runner. If its expiry time no longer equals `until`, the runner has renewed and is kept. */
export const evict = (state: MailboxesState, { address, until }: Payload<"Evict">): MailboxesState =>
  Option.exists(HashMap.get(state.runners, address), (runner) => runner.until === until)
    ? unregister(release(state, { address, shard: null, generation: Number.POSITIVE_INFINITY }), address)
    : state

export const setHealth = (
  state: MailboxesState,
  { address, isHealthy, once }: Payload<"SetHealth">,
  now: number
): MailboxesState =>
  Deduplication.isDuplicate(state, once) ? state : {
    ...Deduplication.record(state, once, now),
    runners: HashMap.modify(state.runners, address, (runner) => ({ ...runner, isHealthy }))
  }

/** The runners whose registration has not expired. */
export const liveRunners = ({ runners }: MailboxesState, now: number) =>
  [...HashMap.values(runners)]
    .filter(({ until }) => until > now)
    .sort((left, right) => left.machine - right.machine)
    .map(({ isHealthy, text }) => ({ isHealthy, text }))

/** The processes registered under an address. There are several after a crash or a misconfiguration. */
export const processes = ({ runners }: MailboxesState, { address }: Payload<"Processes">, now: number) =>
  Array.from(runners).flatMap(([name, { until }]) =>
    addressOf(name) === address ? [{ name, until, left: until - now }] : []
  )

/** Grants the runner the locks that pass `isAllowed`, for the duration of the lease. */
const lease = (
  state: MailboxesState,
  { address, generation: requested = 0, millis, shards }: Payload<"Acquire">,
  now: number,
  isAllowed: Allowed
) => {
  const until = now + millis
  const held = shards.filter((shard) => isAllowed(ownerOf(state, shard, now)))
  const locks = held.reduce((locks, shard) => {
    const before = Option.getOrUndefined(HashMap.get(locks, shard))
    const generation = Math.max(requested, before?.owner === address ? before.generation ?? 0 : 0)
    return HashMap.set(locks, shard, { owner: address, until, ...(generation > 0 && { generation }) })
  }, state.locks)
  const runners = HashMap.modify(state.runners, address, (runner) => ({ ...runner, until }))
  return [{ ...state, locks, runners }, held] as const
}

type Allowed = (owner: string | undefined) => boolean

export const acquire = (state: MailboxesState, request: Payload<"Acquire">, now: number) =>
  lease(state, request, now, (owner) => owner === undefined || owner === request.address)

export const refresh = (state: MailboxesState, request: Payload<"Refresh">, now: number) =>
  lease(state, request, now, (owner) => owner === request.address)

export const release = (
  state: MailboxesState,
  { address, generation = 0, shard }: Payload<"Release">
): MailboxesState => {
  const { locks } = state
  const isReleased = (lock: HashMap.HashMap.Value<typeof locks>) =>
    lock.owner === address && (lock.generation ?? 0) <= generation
  if (shard === null) return { ...state, locks: HashMap.filter(locks, (lock) => !isReleased(lock)) }
  return Option.exists(HashMap.get(locks, shard), isReleased)
    ? { ...state, locks: HashMap.remove(locks, shard) }
    : state
}
