/**
 * Requests for many keys, which are made part by part. So others have their turn in between, and each answer is short.
 */
import * as Effect from "effect/Effect"
import { orEarlier } from "../retry.ts"
import type { Keys } from "./keysService.ts"

/** Returns all keys. */
export const list = (keys: Keys["Service"]) =>
  orEarlier(
    Effect.gen(function*() {
      const found: Array<string> = []
      while (true) {
        const part = yield* keys.ListAfter({ after: found.at(-1) })
        if (part.length === 0) return found
        found.push(...part)
      }
    }),
    keys.List()
  )

/** Removes all keys that begin with `prefix`. */
export const clear = (keys: Keys["Service"], prefix: string) =>
  orEarlier(
    Effect.asVoid(Effect.repeat(keys.ClearSome({ prefix }), { while: (isMore) => isMore })),
    keys.Clear({ prefix })
  )
