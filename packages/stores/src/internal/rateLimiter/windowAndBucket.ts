/** Fixed window and token bucket rate limits. */
import type { Payload } from "./limitsApi.ts"
import { type EntryOf, find, type LimitsState, put } from "./limitsState.ts"

/** Returns the window's token count plus the requested `tokens`, and the time remaining in the window. */
export const takeFromWindow = (
  state: LimitsState,
  { key, limit, refill, tokens }: Payload<"TakeOfWindow">,
  now: number
) => {
  const { count, until } = find(state, "Window", key, now) ?? { count: 0, until: now }
  const after = count + tokens
  if (limit !== null && after > limit) return [state, [after, until - now]] as const
  // Without a limit, each token extends the window. With a limit, the first token opens a full window.
  const isOpening = until === now && tokens > 0
  const ends = limit === null ? until + refill * tokens : isOpening ? now + refill * limit : until
  return [put(state, key, { _tag: "Window", count: after, until: ends }), [after, ends - now]] as const
}

/** The bucket's state at `now`. One token is added every `refill` milliseconds. */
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

/**
 * Returns the number of tokens left and the time since the last refill. A negative token count means that the bucket
 * had too few.
 */
export const takeFromBucket = (state: LimitsState, request: Payload<"TakeOfBucket">, now: number) => {
  const { allowOverflow, key, limit, refill, tokens } = request
  const before = refilled(find(state, "Bucket", key, now), request, now)
  const left = before.tokens - tokens
  const kept = allowOverflow || left >= 0 ? left : before.tokens
  const until = before.refilledAt + Math.ceil(limit - kept) * refill
  const after = put(state, key, { _tag: "Bucket", tokens: kept, refilledAt: before.refilledAt, until })
  return [after, [left, Math.max(0, now - before.refilledAt)]] as const
}
