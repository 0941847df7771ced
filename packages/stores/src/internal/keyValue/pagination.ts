/** Paginated operations on many keys. Pages keep responses small and let other requests interleave. */
import * as Effect from "effect/Effect"
import { orFallback } from "../retry.ts"
import type { Keys } from "./keysService.ts"

/** Returns all keys. */
export const list = (keys: Keys["Service"]) =>
  orFallback(
    Effect.gen(function*() {
      const found: Array<string> = []
      while (true) {
        const page = yield* keys.ListAfter({ after: found.at(-1) })
        if (page.length === 0) return found
        found.push(...page)
      }
    }),
    keys.List()
  )

/** Removes all keys that start with `prefix`. */
export const clear = (keys: Keys["Service"], prefix: string) =>
  orFallback(
    Effect.asVoid(Effect.repeat(keys.ClearSome({ prefix }), { while: (hasMore) => hasMore })),
    keys.Clear({ prefix })
  )
