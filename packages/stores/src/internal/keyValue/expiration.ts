/**
 * Expiration for values written by Effect's `Persistence`, and therefore by `PersistedCache`.
 *
 * Effect writes them to `KeyValueStore` as a JSON array of an exit and an expiry time in epoch milliseconds. No other
 * value has that shape, so the cluster can expire them even though `KeyValueStore` has no TTL parameter.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import { orFallback } from "../retry.ts"
import type { Keys } from "./keysService.ts"
import type { Value } from "./keysState.ts"

const exitPrefix = /^\[\{"_tag":"(?:Success|Failure)"/
const expirySuffix = /,(\d+(?:\.\d+)?)\]$/

/** The TTL of a value written now, in milliseconds; undefined if it does not expire. */
const millisOf = ({ isBinary, text }: Value, now: number): number | undefined => {
  if (isBinary || !exitPrefix.test(text)) return undefined
  // Match only the tail, which is fast for long strings.
  const [, time] = expirySuffix.exec(text.slice(-24)) ?? []
  return time === undefined || Number(time) < now ? undefined : Number(time) - now
}

/** Sets a value with a TTL in milliseconds. Without a TTL it never expires. */
export const setFor = (keys: Keys["Service"], key: string, value: Value, millis: number | undefined) =>
  // If a member is too old to support TTLs, fall back to storing the value without one.
  millis === undefined
    ? keys.Set({ key, value })
    : orFallback(keys.Set({ key, value, millis }), keys.Set({ key, value }))

/** Sets a value. If `Persistence` wrote an expiry time into the value, the key expires at that time. */
export const set = (keys: Keys["Service"], key: string, value: Value) =>
  Effect.flatMap(Clock.currentTimeMillis, (now) => setFor(keys, key, value, millisOf(value, now)))
