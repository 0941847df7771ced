/** What a member remembers of the transactions of programs outside has bounds. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import type { Transaction } from "../src/internal/client/backend.ts"
import { TransactionCache } from "../src/internal/remote/transactionCache.ts"
import { request } from "./OneDatabase.ts"

const unnamed = { base: 7, ignoresForeignKeys: false }
const mebibyte = 1024 * 1024

const make = () => {
  const forgotten: Array<Transaction> = []
  const conversations = new TransactionCache("n1", (transaction) => Effect.sync(() => void forgotten.push(transaction)))
  /** Remembers a transaction whose one statement has so many bytes. */
  const begin = (bytes: number) => {
    const step = { ...request("?"), params: [new Uint8Array(bytes - 1)], saw: "" }
    return conversations.put(conversations.take(unnamed, [step])!)
  }
  const take = (known: string) => conversations.take({ ...unnamed, known }, [])
  return { begin, take, forgotten }
}

it.effect.each<[string, number, number]>([
  ["1,000 transactions", 1000, 1],
  ["64 MiB", 16, 4 * mebibyte]
])("a member forgets the oldest transaction beyond %s", ([, count, bytes]) =>
  Effect.gen(function*() {
    const { begin, forgotten, take } = make()
    const [first, second] = yield* Effect.forEach(Array.from({ length: count }), () => begin(bytes))
    assert.lengthOf(forgotten, 0)
    yield* begin(1)
    assert.lengthOf(forgotten, 1)
    assert.isUndefined(take(first!))
    assert.strictEqual(take(second!)?.base, unnamed.base)
  }))

it.effect("a transaction that is taken out has no name any more, and needs no room", () =>
  Effect.gen(function*() {
    const { begin, forgotten, take } = make()
    for (let count = 0; count < 20; count++) {
      const known = yield* begin(4 * mebibyte)
      assert.isDefined(take(known))
      assert.isUndefined(take(known))
    }
    assert.lengthOf(forgotten, 0)
  }))
