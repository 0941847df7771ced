import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Receipt from "../../../../../src/internal/checks/replay/receipts/receipt.ts"
import { ReceiptRing, slots } from "../../../../../src/internal/checks/replay/receipts/receiptRing.ts"
import type { Result } from "../../../../../src/internal/machine/results.ts"

const result: Result = {
  producer: { label: "app/A.Do", key: 1, stateForm: 0x12_3456, replyForm: 0x78_9abc, source: 0xdef1 },
  services: ["app/A"],
  isSealed: true,
  change: 0,
  hasFailed: false,
  reply: 0x11_2233,
  hasWholeReply: true
}

const keyAt = (index: number) => Receipt.keyOf(Receipt.seedOf(2 ** 40, 3, 1.5), index, result)

/** Adds these entries in one batch. The change of each is its index. */
const written = (indexes: ReadonlyArray<number>) => {
  const contents = new Uint8Array(slots * Receipt.receiptBytes)
  let writes = 0
  const write = (bytes: Uint8Array, offset: number) => {
    contents.set(bytes, offset)
    writes++
  }
  const open = () => new ReceiptRing({ contents, write, sync: Effect.void }, (cause) => assert.fail(String(cause)))
  const ring = open()
  for (const index of indexes) ring.add(index, keyAt(index), index, result)
  ring.flush()
  return { contents, writes, ring, changeAt: (index: number) => open().find(index, keyAt(index))?.change }
}

const range = (from: number, length: number) => Array.from({ length }, (_, offset) => from + offset)

it("keeps its format, because a node reads the receipts of the previous release", () => {
  const { contents } = written([1])
  assert.strictEqual(Buffer.from(contents.subarray(16, 32)).toString("hex"), "d98b089901000000bc9a5634c67b3322")
})

it("writes a batch at once, even if some of its entries have no receipt", () => {
  const { changeAt, writes } = written([5, 6, 9, 500])
  assert.deepStrictEqual([writes, ...[5, 6, 7, 9, 500].map(changeAt)], [1, 5, 6, undefined, 9, 500])
})

it("keeps every receipt of a long batch that passes the end of the ring", () => {
  const indexes = range(slots - 1500, 3000)
  const { changeAt } = written(indexes)
  assert.deepStrictEqual(indexes.map(changeAt), indexes)
})

it("does not take the receipt of one lap for that of another", () => {
  const { changeAt } = written([7, 8, slots + 7])
  assert.deepStrictEqual([7, slots + 7, slots + 8].map(changeAt), [undefined, slots + 7, undefined])
})

it("rejects a receipt with any flipped bit", () => {
  const { changeAt, contents } = written([0])
  for (const bit of range(0, 128)) {
    contents[bit >> 3]! ^= 1 << bit % 8
    assert.isUndefined(changeAt(0))
    contents[bit >> 3]! ^= 1 << bit % 8
  }
})

it("clears the whole file", () => {
  const { contents, ring } = written([0, slots - 1])
  ring.clear()
  assert.isTrue(contents.every((byte) => byte === 0))
})
