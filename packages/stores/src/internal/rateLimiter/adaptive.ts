/**
 * Adaptive rate limits, learned from a server's rejections. A limit goes through three phases:
 *
 * - `cooldown`: callers wait for the server's retry delay.
 * - `learning`: the limiter counts the tokens that the server accepts before its next rejection.
 * - `learned`: the limiter delays callers to stay at that rate.
 */
import type { Payload } from "./limitsApi.ts"
import { type EntryOf, find, type LimitsState, put } from "./limitsState.ts"

type Adaptive = EntryOf<"Adaptive">

/** How long an entry is retained after it is last needed, in milliseconds. */
const grace = 60_000

const cooldown = (epoch: number, busyUntil: number): Adaptive => ({
  _tag: "Adaptive",
  phase: "cooldown",
  epoch,
  busyUntil,
  startedAt: 0,
  taken: 0,
  limit: 0,
  window: 0,
  until: busyUntil + grace
})

/** Takes tokens at the learned rate of `limit` per `window`. Returns how long the caller must wait. */
const takeAsLearned = (before: Adaptive, tokens: number, now: number): readonly [Adaptive, number] => {
  const refill = before.window / before.limit
  const isIdle = before.busyUntil <= now
  const taken = (isIdle ? 0 : before.taken) + tokens
  const busyUntil = (isIdle ? now : before.busyUntil) + refill * tokens
  const passed = taken * refill - (busyUntil - now)
  const delay = Math.floor((taken - 1) / before.limit) * before.window - passed
  return [{ ...before, taken, busyUntil }, Math.max(0, delay)]
}

const takeAfter = (
  before: Adaptive,
  { fallbackWindow, tokens }: Payload<"TakeAdaptively">,
  now: number
): readonly [Adaptive, number] => {
  if (before.phase === "learned") return takeAsLearned(before, tokens, now)
  if (before.phase === "learning") return [{ ...before, taken: before.taken + tokens }, 0]
  if (before.busyUntil > now) return [before, before.busyUntil - now]
  const until = now + fallbackWindow + grace
  return [{ ...before, phase: "learning", epoch: before.epoch + 1, startedAt: now, taken: tokens, until }, 0]
}

export const take = (state: LimitsState, request: Payload<"TakeAdaptively">, now: number) => {
  const before = find(state, "Adaptive", request.key, now)
  if (before === undefined) return [state, { delay: 0, epoch: 0, phase: "inactive" }] as const
  const [after, delay] = takeAfter(before, request, now)
  return [after === before ? state : put(state, request.key, after), {
    delay,
    epoch: after.epoch,
    phase: after.phase
  }] as const
}

const learn = (before: Adaptive, limit: number, window: number, now: number): Adaptive => ({
  ...before,
  phase: "learned",
  epoch: before.epoch + 1,
  busyUntil: before.startedAt + window,
  taken: limit,
  limit,
  window,
  until: now + window + grace
})

/** Handles a rejection by the server, which allows more requests after `retryAfter`. */
export const onRejected = (
  state: LimitsState,
  { epoch, key, retryAfter, tokens }: Payload<"Refused">,
  now: number
): LimitsState => {
  const before = find(state, "Adaptive", key, now)
  const busyUntil = now + retryAfter
  if (epoch !== (before?.epoch ?? 0)) return state
  if (before === undefined) return put(state, key, cooldown(0, busyUntil))
  if (before.phase === "cooldown") return put(state, key, cooldown(epoch, Math.max(busyUntil, before.busyUntil)))
  const allowed = before.taken - tokens
  if (before.phase === "learned" || allowed <= 0) return put(state, key, cooldown(epoch, busyUntil))
  return put(state, key, learn(before, allowed, clampWindow(busyUntil - before.startedAt), now))
}

/** Clamps a duration in milliseconds as Effect's own stores do: positive, and at most one hour. */
export const clampWindow = (millis: number): number => millis > 0 ? Math.min(millis, 3_600_000) : 1
