/** Chooses the prefix with which a client names its store in a command; see `cacheEntries.ts`. */
import * as Effect from "effect/Effect"
import * as CacheEntries from "./cacheEntries.ts"
import type { Keys } from "./keysService.ts"

/** The prefix is empty below feature level 5. The marker is never removed, so it is read only until it is found. */
export const make = (keys: Keys["Service"], store: keyof typeof CacheEntries.prefixes) => {
  let prefix = ""
  return Effect.gen(function*() {
    if (prefix === "" && (yield* keys.Get({ key: CacheEntries.marker })) !== undefined) {
      prefix = CacheEntries.prefixes[store]
    }
    return prefix
  })
}

export type StorePrefix = ReturnType<typeof make>
