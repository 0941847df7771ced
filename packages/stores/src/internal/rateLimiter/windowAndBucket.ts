/** Limits that are known: so many tokens in a window, or a bucket that refills. */
import type { Payload } from "./limitsApi.ts"
import { type EntryOf, find, keep, type LimitsState } from "./limitsState.ts"

/** Returns the count with these tokens, and how long the window still lasts. */
export const takeOfWindow = (
  state: LimitsState,
  { key, limit, refill, tokens }: Payload<"TakeOfWindow">,
  now: number
) => {
  const { count, until } = find(state, "Window", key, now) ?? { count: 0, until: now }
  const after = count + tokens
  if (limit !== null && after > limit) return [state, [after, until - now]] as const
  // Without a limit each token makes the window longer. With one, the first token opens all of it.
  const isOpening = until === now && tokens > 0
  const ends = limit === null ? until + refill * tokens : isOpening ? now + refill * limit : until
  return [keep(state, key, { _tag: "Window", count: after, until: ends }), [after, ends - now]] as const
}

/** A bucket as it is now. Tokens come one by one, each after the time `refill`. */
const refilled = (
  bucket: EntryOf<"Bucket"> | undefined,
  { limit, refill }: Payload<"TakeOfBucket">,
  now: number
): Pick<EntryOf<"Bucket">, "tokens" | "refilledAt"> => {
  const { refilledAt, tokens } = bucket ?? { tokens: limit, refilledAt: now }
  const added = Math.max(0, Math.floor((now - refilledAt) / refill))
  const full = Math.min(limit, tokens + added)
  return full >= limit ? { tokens: full, refilledAt: now } : { tokens: full, refilledAt: refilledAt + added * refill }
}

/** Returns the tokens that are left, less than none if there were too few, and the time since the last one came. */
export const takeOfBucket = (state: LimitsState, request: Payload<"TakeOfBucket">, now: number) => {
  const { allowOverflow, key, limit, refill, tokens } = request
  const before = refilled(find(state, "Bucket", key, now), request, now)
  const left = before.tokens - tokens
  const kept = allowOverflow || left >= 0 ? left : before.tokens
  const until = before.refilledAt + Math.ceil(limit - kept) * refill
  const after = keep(state, key, { _tag: "Bucket", tokens: kept, refilledAt: before.refilledAt, until })
  return [after, [left, Math.max(0, now - before.refilledAt)]] as const
}
