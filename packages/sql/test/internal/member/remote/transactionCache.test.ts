/** The bounds of a member's cache of remote transactions. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { TransactionCache } from "../../../../src/internal/member/remote/transactionCache.ts"
import type { Transaction } from "../../../../src/internal/statements/backend.ts"
import { request } from "../../../OneDatabase.ts"

const unnamed = { base: 7, ignoresForeignKeys: false }
const mebibyte = 1024 * 1024

const make = () => {
  const evicted: Array<Transaction> = []
  const cache = new TransactionCache("n1", (transaction) => Effect.sync(() => void evicted.push(transaction)))
  /** Caches a transaction with one statement of this size. */
  const begin = (bytes: number) => {
    const step = { ...request("?"), params: [new Uint8Array(bytes - 1)], resultDigest: "" }
    return cache.put(cache.take(unnamed, [step])!)
  }
  const take = (known: string) => cache.take({ ...unnamed, known }, [])
  return { begin, take, evicted }
}

it.effect.each<[string, number, number]>([
  ["1,000 transactions", 1000, 1],
  ["64 MiB", 16, 4 * mebibyte]
])("the oldest transaction is evicted beyond %s", ([, count, bytes]) =>
  Effect.gen(function*() {
    const { begin, evicted, take } = make()
    const [first, second] = yield* Effect.forEach(Array.from({ length: count }), () => begin(bytes))
    assert.lengthOf(evicted, 0)
    yield* begin(1)
    assert.lengthOf(evicted, 1)
    assert.isUndefined(take(first!))
    assert.strictEqual(take(second!)?.size, bytes)
  }))

it.effect("taking a transaction invalidates its token and frees its capacity", () =>
  Effect.gen(function*() {
    const { begin, evicted, take } = make()
    for (let count = 0; count < 20; count++) {
      const known = yield* begin(4 * mebibyte)
      assert.isDefined(take(known))
      assert.isUndefined(take(known))
    }
    assert.lengthOf(evicted, 0)
  }))
