/** Effect's `KeyValueStore`, backed by the `Keys` service. */
import * as Realms from "effect-raft/shared/Realms"
import * as Text from "effect-raft/shared/Text"
import * as Effect from "effect/Effect"
import * as Base64 from "effect/encoding/Base64"
import * as Equal from "effect/Equal"
import * as Layer from "effect/Layer"
import * as KeyValueStore from "effect/persistence/KeyValueStore"
import * as Result from "effect/Result"
import { hasEntryShape } from "./cacheEntries.ts"
import * as Expiration from "./expiration.ts"
import { Keys } from "./keysService.ts"
import { reserved, type Value } from "./keysState.ts"
import * as Pagination from "./pagination.ts"
import * as StorePrefix from "./storePrefix.ts"

const toValue = (value: string | Uint8Array): Value =>
  typeof value === "string" ? { text: value, isBinary: false } : { text: Base64.encode(value), isBinary: true }

const textOf = ({ text }: Value): string => text

const bytesOf = ({ isBinary, text }: Value): Uint8Array =>
  isBinary ? Result.getOrThrow(Base64.decode(text)) : Text.encode(text)

const checkKey = (key = "") =>
  key.startsWith(reserved)
    ? Effect.die(new RangeError(`a key must not start with ${JSON.stringify(reserved)}`))
    : Effect.void

/** Maps failures to `KeyValueStoreError`, including the defect raised for a command that is too large for the log. */
const mapErrors = (method: string, key?: string) => <A, E>(effect: Effect.Effect<A, E>) =>
  Effect.andThen(checkKey(key), effect).pipe(
    Effect.catchDefect(Effect.fail),
    Effect.mapError((cause) =>
      new KeyValueStore.KeyValueStoreError({
        method,
        message: `effect-raft: ${method} failed: ${Realms.messageOf(cause)}`,
        cause,
        ...(key !== undefined && { key })
      })
    )
  )

/**
 * Modifies a value with compare-and-swap. If the value changed after `f` read it, `Replace` returns the current value
 * and `f` runs again on that value.
 */
const modifyWith = <A extends string | Uint8Array>(
  keys: Keys["Service"],
  read: (value: Value) => A
) =>
  Effect.fnUntraced(function*(key: string, f: (value: A) => A) {
    // A stale read is safe because `Replace` detects an outdated value. A linearizable read is
    // needed only if the key is absent or `f` throws.
    const stale = yield* keys.Get({ key }, { consistency: "stale" })
    let before = stale ?? (yield* keys.Get({ key }))
    let mayBeStale = stale !== undefined
    while (before !== undefined) {
      const input = read(before)
      const computed = Result.try(() => f(input))
      const current: Value | undefined = Result.isFailure(computed) && mayBeStale ? yield* keys.Get({ key }) : before
      mayBeStale = false
      if (!Equal.equals(current, before)) {
        before = current
        continue
      }
      const after = Result.getOrThrow(computed)
      const { found, isReplaced } = yield* keys.Replace({ key, before, after: toValue(after) })
      if (isReplaced) return after
      before = found
    }
    return undefined
  })

/** Provides the store on top of the `Keys` service of a node or remote client. */
export const layer: Layer.Layer<KeyValueStore.KeyValueStore, never, Keys> = Layer.effect(
  KeyValueStore.KeyValueStore,
  Effect.gen(function*() {
    const keys = yield* Keys
    const storePrefix = StorePrefix.make(keys, "own")
    const setValue = yield* Expiration.makeSet(keys)
    const set = (key: string, value: Value) =>
      hasEntryShape(value) ? Effect.flatMap(storePrefix, (start) => setValue(start + key, value)) : setValue(key, value)
    const clear = (prefix: string) => Effect.flatMap(storePrefix, (start) => Pagination.clear(keys, start + prefix))
    const modifyText = modifyWith(keys, textOf)
    const modifyBytes = modifyWith(keys, bytesOf)
    return KeyValueStore.make({
      get: (key) => Effect.map(mapErrors("get", key)(keys.Get({ key })), (found) => found?.text),
      getUint8Array: (key) =>
        Effect.map(mapErrors("getUint8Array", key)(keys.Get({ key })), (found) => found && bytesOf(found)),
      set: (key, value) => mapErrors("set", key)(set(key, toValue(value))),
      remove: (key) =>
        mapErrors("remove", key)(Effect.flatMap(storePrefix, (start) => keys.Remove({ key: start + key }))),
      clear: mapErrors("clear")(clear("")),
      clearPrefix: (prefix) => mapErrors("clearPrefix", prefix)(clear(prefix)),
      size: mapErrors("size")(keys.Size()),
      keys: mapErrors("keys")(Pagination.list(keys)),
      modify: (key, f) => mapErrors("modify", key)(modifyText(key, f)),
      modifyUint8Array: (key, f) => mapErrors("modifyUint8Array", key)(modifyBytes(key, f))
    })
  })
)
