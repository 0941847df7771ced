/**
 * Values that end: those of Effect's `Persistence`, and so of `PersistedCache`.
 *
 * Effect writes them by `KeyValueStore` as a JSON array of an exit and of the time at which it ends, in milliseconds
 * since 1970. Nothing else looks like that. So the members need not keep such a value for ever, though `KeyValueStore`
 * has no word for it.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import { orEarlier } from "../retry.ts"
import type { Keys } from "./keysService.ts"
import type { Value } from "./keysState.ts"

const beginning = /^\[\{"_tag":"(?:Success|Failure)"/
const ending = /,(\d+)\]$/

/** How many milliseconds a text lasts that is written now; undefined if it stays. */
const millisOf = ({ isBinary, text }: Value, now: number): number | undefined => {
  if (isBinary || !beginning.test(text)) return undefined
  // The end of a long text is quickly found.
  const [, time] = ending.exec(text.slice(-20)) ?? []
  return time === undefined || Number(time) < now ? undefined : Number(time) - now
}

/** Sets a value for so many milliseconds. Without them it stays. */
export const setFor = (keys: Keys["Service"], key: string, value: Value, millis: number | undefined) =>
  // Members of earlier releases keep it.
  millis === undefined
    ? keys.Set({ key, value })
    : orEarlier(keys.Set({ key, value, millis }), keys.Set({ key, value }))

/** Sets a value for as long as it says itself. */
export const set = (keys: Keys["Service"], key: string, value: Value) =>
  Effect.flatMap(Clock.currentTimeMillis, (now) => setFor(keys, key, value, millisOf(value, now)))
