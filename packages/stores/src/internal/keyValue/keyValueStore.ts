/** Effect's `KeyValueStore` over the replicated map. */
import * as Text from "effect-raft/shared/Text"
import * as Effect from "effect/Effect"
import * as Base64 from "effect/encoding/Base64"
import * as Layer from "effect/Layer"
import * as KeyValueStore from "effect/persistence/KeyValueStore"
import * as Result from "effect/Result"
import * as Expiration from "./expiration.ts"
import { Keys } from "./keysService.ts"
import type { Value } from "./keysState.ts"
import * as Pagination from "./pagination.ts"

const toValue = (value: string | Uint8Array): Value =>
  typeof value === "string" ? { text: value, isBinary: false } : { text: Base64.encode(value), isBinary: true }

const textOf = ({ text }: Value): string => text

const bytesOf = ({ isBinary, text }: Value): Uint8Array =>
  isBinary ? Result.getOrThrow(Base64.decode(text)) : Text.encode(text)

/** Gives each failure the form of the interface. A command that is too large for the log fails with a defect. */
const during = (method: string, key?: string) => <A, E>(effect: Effect.Effect<A, E>) =>
  effect.pipe(
    Effect.catchDefect(Effect.fail),
    Effect.mapError((cause) =>
      new KeyValueStore.KeyValueStoreError({
        method,
        message: `effect-raft could not do ${method}: ${cause instanceof Error ? cause.message : String(cause)}`,
        cause,
        ...(key !== undefined && { key })
      })
    )
  )

/**
 * Changes a value in place: the command replaces it only if nobody else has changed it since `f` has seen it. Otherwise
 * it returns the newer value, and `f` begins again with that.
 */
const modifyWith = <A extends string | Uint8Array>(
  keys: Keys["Service"],
  read: (value: Value) => A
) =>
  Effect.fnUntraced(function*(key: string, f: (value: A) => A) {
    // An old value does no harm, for the command compares it. Only that there is none must be certain.
    let before = (yield* keys.Get({ key }, { consistency: "stale" })) ?? (yield* keys.Get({ key }))
    while (before !== undefined) {
      const after = f(read(before))
      const { found, isReplaced } = yield* keys.Replace({ key, before, after: toValue(after) })
      if (isReplaced) return after
      before = found
    }
    return undefined
  })

/** The store over the service of a node, or of a client outside of the cluster. */
export const layer: Layer.Layer<KeyValueStore.KeyValueStore, never, Keys> = Layer.effect(
  KeyValueStore.KeyValueStore,
  Effect.map(Keys, (keys) => {
    const modifyText = modifyWith(keys, textOf)
    const modifyBytes = modifyWith(keys, bytesOf)
    return KeyValueStore.make({
      get: (key) => Effect.map(during("get", key)(keys.Get({ key })), (found) => found?.text),
      getUint8Array: (key) =>
        Effect.map(during("getUint8Array", key)(keys.Get({ key })), (found) => found && bytesOf(found)),
      set: (key, value) => during("set", key)(Expiration.set(keys, key, toValue(value))),
      remove: (key) => during("remove", key)(keys.Remove({ key })),
      clear: during("clear")(Pagination.clear(keys, "")),
      clearPrefix: (prefix) => during("clearPrefix")(Pagination.clear(keys, prefix)),
      size: during("size")(keys.Size()),
      keys: during("keys")(Pagination.list(keys)),
      modify: (key, f) => during("modify", key)(modifyText(key, f)),
      modifyUint8Array: (key, f) => during("modifyUint8Array", key)(modifyBytes(key, f))
    })
  })
)
