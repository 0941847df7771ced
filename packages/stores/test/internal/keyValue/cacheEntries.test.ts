import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { KeyValueStore, Persistence } from "effect/persistence"
import { Keys } from "../../../src/internal/keyValue/keysService.ts"
import * as TestRunner from "../../TestRunner.ts"

const open = Effect.gen(function*() {
  const cache = yield* (yield* Persistence.BackingPersistence).make("users")
  return { cache, values: yield* KeyValueStore.KeyValueStore, keys: yield* Keys }
})

/** A value of the application that has the shape of a cache entry. */
const lookalike = `[{"name":"Ada"},null]`

it.effect("a cache and the key-value store neither see nor change each other's keys", () =>
  Effect.gen(function*() {
    const { cache, values } = yield* open
    yield* cache.set("1", { is: 1 }, undefined)
    yield* values.set("users:1", lookalike)
    yield* values.set("users:2", "Grace")
    yield* cache.setMany([["2", { is: 2 }, undefined], ["3", { is: 3 }, undefined]])
    assert.deepStrictEqual([yield* values.size, yield* values.keys], [2, ["users:1", "users:2"]])
    yield* values.remove("users:3")
    assert.deepStrictEqual(yield* cache.getMany(["1", "2", "3"]), [{ is: 1 }, { is: 2 }, { is: 3 }])
    yield* cache.remove("1")
    yield* cache.clear
    assert.deepStrictEqual(yield* cache.getMany(["1", "2"]), [undefined, undefined])
    assert.deepStrictEqual([yield* values.get("users:1"), yield* values.get("users:2")], [lookalike, "Grace"])
    yield* cache.set("1", { is: 1 }, undefined)
    yield* values.clear
    assert.deepStrictEqual([yield* values.size, yield* cache.get("1")], [0, { is: 1 }])
    const { message } = yield* Effect.flip(values.remove("\u0000effect-raft/separate"))
    assert.include(message, "a key must not start with")
  }).pipe(Effect.scoped, Effect.provide(TestRunner.layer())))

it.effect("entries from before `finalize` stay readable and removable", () =>
  Effect.gen(function*() {
    const { cache, values } = yield* open
    for (const key of ["1", "2", "3"]) yield* cache.set(key, { was: key }, undefined)
    yield* values.set("users:4", "Grace")
    assert.strictEqual(yield* values.get("users:1"), `[{"was":"1"},null]`)
    yield* TestRunner.finalize
    yield* Effect.sleep("2 seconds")
    yield* cache.set("1", { is: 1 }, undefined)
    yield* cache.remove("2")
    assert.deepStrictEqual(yield* cache.getMany(["1", "2", "3"]), [{ is: 1 }, undefined, { was: "3" }])
    yield* cache.clear
    assert.deepStrictEqual([yield* values.keys, yield* cache.get("1")], [["users:4"], undefined])
  }).pipe(Effect.scoped, Effect.provide(TestRunner.layerUnfinalized())))

it.effect("a client that names no store, as in 0.12.0, misses no invalidation and hides none", () =>
  Effect.gen(function*() {
    const { cache, keys } = yield* open
    const key = "users:1"
    for (const invalidate of [keys.Remove({ key }), Effect.asVoid(keys.ClearSome({ prefix: "users:" }))]) {
      yield* cache.set("1", { is: 1 }, undefined)
      yield* invalidate
      assert.isUndefined(yield* cache.get("1"))
    }
    yield* cache.set("1", { is: 1 }, undefined)
    yield* keys.Set({ key, value: { text: `[{"is":2},null]`, isBinary: false } })
    assert.deepStrictEqual(yield* cache.get("1"), { is: 2 })
    yield* cache.remove("1")
    assert.deepStrictEqual([yield* keys.Get({ key }), yield* cache.get("1")], [undefined, undefined])
  }).pipe(Effect.scoped, Effect.provide(TestRunner.layer())))
