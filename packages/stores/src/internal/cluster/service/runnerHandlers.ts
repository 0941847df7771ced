/**
 * The runners of the cluster, and the locks of its shards. Both expire, by the clock of the cluster.
 *
 * What the commands call the address of a runner is the name of its process: see `processNames.ts`.
 */
import * as HashMap from "effect/HashMap"
import * as Option from "effect/Option"
import * as Deduplication from "../../deduplication.ts"
import type { Payload } from "./mailboxesApi.ts"
import type { MailboxesState } from "./mailboxesState.ts"
import { addressOf } from "./processNames.ts"

/** Effect makes ids from the number of a machine, which has ten bits. */
const machines = 1024

/** How long a silent runner's machine keeps its number, in milliseconds: it may be paused, and still make ids. */
const patience = 86_400_000

export const ownerOf = (state: MailboxesState, shard: string, now: number): string | undefined =>
  Option.getOrUndefined(Option.filter(HashMap.get(state.locks, shard), ({ until }) => until > now))?.owner

/** Returns the first number that no other runner has. */
const freeMachine = (runners: MailboxesState["runners"]): number => {
  const taken = new Set(Array.from(HashMap.values(runners), ({ machine }) => machine))
  let machine = 1
  while (taken.has(machine)) machine++
  return machine % machines
}

export const register = (state: MailboxesState, request: Payload<"Register">, now: number) => {
  const { address, isHealthy, millis, once, text } = request
  const known = HashMap.filter(state.runners, ({ until }, each) => each === address || until > now - patience)
  const before = Option.getOrUndefined(HashMap.get(known, address))
  const machine = before?.machine ?? freeMachine(known)
  // Others may have set its health since.
  const isWell = Deduplication.isRepeated(state, once) ? before?.isHealthy ?? isHealthy : isHealthy
  const runners = HashMap.set(known, address, { text, isHealthy: isWell, machine, until: now + millis })
  return [Deduplication.note({ ...state, runners }, once, now), machine] as const
}

export const unregister = (state: MailboxesState, address: string): MailboxesState => ({
  ...state,
  runners: HashMap.remove(state.runners, address)
})

/** The runner was silent when its `until` was asked. It may have come back since. */
export const evict = (state: MailboxesState, { address, until }: Payload<"Evict">): MailboxesState =>
  Option.exists(HashMap.get(state.runners, address), (runner) => runner.until === until)
    ? unregister(release(state, { address, shard: null }), address)
    : state

export const setHealth = (
  state: MailboxesState,
  { address, isHealthy, once }: Payload<"SetHealth">,
  now: number
): MailboxesState =>
  Deduplication.isRepeated(state, once) ? state : {
    ...Deduplication.note(state, once, now),
    runners: HashMap.modify(state.runners, address, (runner) => ({ ...runner, isHealthy }))
  }

/** The runners that were heard lately. */
export const living = ({ runners }: MailboxesState, now: number) =>
  [...HashMap.values(runners)]
    .filter(({ until }) => until > now)
    .sort((left, right) => left.machine - right.machine)
    .map(({ isHealthy, text }) => ({ isHealthy, text }))

/** The processes that run under an address. More than one is a mistake, or all but one have died. */
export const processes = ({ runners }: MailboxesState, { address }: Payload<"Processes">, now: number) =>
  Array.from(runners).flatMap(([name, { until }]) =>
    addressOf(name) === address ? [{ name, until, left: until - now }] : []
  )

/** Gives the runner those of the locks that `isAllowed`, until the time of the lease is over. */
const lease = (
  state: MailboxesState,
  { address, millis, shards }: Payload<"Acquire">,
  now: number,
  isAllowed: Allowed
) => {
  const until = now + millis
  const held = shards.filter((shard) => isAllowed(ownerOf(state, shard, now)))
  const locks = held.reduce((locks, shard) => HashMap.set(locks, shard, { owner: address, until }), state.locks)
  const runners = HashMap.modify(state.runners, address, (runner) => ({ ...runner, until }))
  return [{ ...state, locks, runners }, held] as const
}

type Allowed = (owner: string | undefined) => boolean

export const acquire = (state: MailboxesState, request: Payload<"Acquire">, now: number) =>
  lease(state, request, now, (owner) => owner === undefined || owner === request.address)

export const refresh = (state: MailboxesState, request: Payload<"Refresh">, now: number) =>
  lease(state, request, now, (owner) => owner === request.address)

export const release = (state: MailboxesState, { address, shard }: Payload<"Release">): MailboxesState => {
  const { locks } = state
  if (shard === null) return { ...state, locks: HashMap.filter(locks, ({ owner }) => owner !== address) }
  const isOwn = Option.exists(HashMap.get(locks, shard), ({ owner }) => owner === address)
  return isOwn ? { ...state, locks: HashMap.remove(locks, shard) } : state
}
