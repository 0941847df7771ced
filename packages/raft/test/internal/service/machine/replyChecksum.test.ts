import { assert, it } from "@effect/vitest"
import { HashMap, Option, Schema } from "effect"
import { ReplyChecksum } from "../../../../src/internal/service/machine/replyChecksum.ts"

class Line extends Schema.Class<Line>("Line")({ name: Schema.String, at: Schema.Date }) {}
const Order = Schema.Struct({ total: Schema.NullOr(Schema.Int), lines: Schema.Array(Schema.Option(Line)) })
const order = (total: number | null, name = "tea", at = 0) => ({
  total,
  lines: [Option.none(), Option.some(new Line({ name, at: new Date(at) }))]
})

it("covers each declared part of a small reply, and no undeclared field", () => {
  const checksum = new ReplyChecksum(Order.ast)
  const sums = [order(1), order(2), order(null), order(1, "pea"), order(1, "tea", 1)].map((each) => checksum.of(each))
  assert.strictEqual(new Set(sums).size, sums.length)
  assert.strictEqual(checksum.of({ note: "", ...order(1) }), sums[0])
  assert.isTrue(checksum.isWhole)
})

it("keeps its results, because receipts store them", () => {
  const checksum = new ReplyChecksum(Order.ast)
  assert.deepStrictEqual([checksum.form, checksum.of(order(1))], [-1025213656, 1775311669])
})

it("reads only a sample of a huge reply", () => {
  let reads = 0
  const row = {
    get n() {
      return ++reads
    }
  }
  const rows = Array.from({ length: 100 }, () => Array.from({ length: 100 }, () => row))
  const checksum = new ReplyChecksum(Schema.Array(Schema.Array(Schema.Struct({ n: Schema.Int }))).ast)
  checksum.of(rows)
  assert.deepStrictEqual([reads, checksum.isWhole], [16, false])
})

it.each<readonly [string, Schema.Top, unknown]>([
  ["no reply", Schema.Void, undefined],
  ["a long string", Schema.String, "x".repeat(129)],
  ["a record", Schema.Record(Schema.String, Schema.Int), { a: 1 }],
  ["a map", Schema.HashMap(Schema.Int, Schema.Int), HashMap.make([1, 1])],
  ["an unknown object", Schema.Unknown, { a: 1 }]
])("does not claim to cover %s", (_, schema, reply) => {
  const checksum = new ReplyChecksum(schema.ast)
  checksum.of(reply)
  assert.isFalse(checksum.isWhole)
})
