import { assert, describe, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { SortedMap } from "effect-raft"
import * as Listing from "../src/Listing.ts"

const snapshotOf = (keys: ReadonlyArray<string>) => ({
  entries: SortedMap.fromIterable(keys.map((key, i) => [key, { value: `of ${key}`, index: i + 1 }] as const)),
  index: keys.length
})

const all = { prefix: "", after: "", limit: undefined }

const print = (keys: ReadonlyArray<string>, options: Partial<Listing.ListOptions> = {}) =>
  Effect.gen(function*() {
    const page = Listing.page(snapshotOf(keys), { ...all, ...options })
    const text = typeof page === "string" ? page : yield* Stream.mkString(page)
    return JSON.parse(text)
  })

describe("a key list", () => {
  it.effect("is sorted at any size", () =>
    Effect.gen(function*() {
      const keys = Array.from({ length: 50_000 }, (_, i) => `k${(i * 7919) % 50_000}`)

      const { entries, index, next } = yield* print(keys)

      assert.deepStrictEqual([index, next], [50_000, undefined])
      assert.deepStrictEqual(Object.keys(entries), keys.toSorted())
      assert.strictEqual(entries.k17, "of k17")
    }))

  it.effect("is paginated, with a cursor for the next page", () =>
    Effect.gen(function*() {
      const keys = ["b/1", "a/3", "a/1", "a", "a/2", "z", "1", "__proto__"]
      const first = yield* print(keys, { prefix: "a/", limit: 2 })
      const second = yield* print(keys, { prefix: "a/", limit: 2, after: first.next })

      assert.deepStrictEqual([Object.keys(first.entries), first.next], [["a/1", "a/2"], "a/2"])
      assert.deepStrictEqual([Object.keys(second.entries), second.next], [["a/3"], undefined])
      assert.deepStrictEqual(Object.keys((yield* print(keys, { limit: 8 })).entries).length, 8)
    }))
})
