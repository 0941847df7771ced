import { assert, it } from "@effect/vitest"
import { Schema } from "effect"
import { Table } from "effect-raft"
import { probesOf } from "../../../../src/internal/state/migration/probeInputs.ts"

class Row extends Schema.Class<Row>("Row")({
  at: Schema.DateTimeUtc,
  note: Schema.optionalKey(Schema.String),
  size: Schema.Int.check(Schema.isLessThan(10)),
  paid: Schema.Union([Schema.TaggedStruct("Card", { cents: Schema.BigInt }), Schema.TaggedStruct("Cash", {})])
}) {}

it("fills a table with a row that has all fields, and passes the checks", () => {
  const row = { at: "2001-02-03T04:05:06.789Z", note: " Ab c-D ", size: 7, paid: { _tag: "Card", cents: "1234" } }
  assert.deepStrictEqual(probesOf(Table.schema(Schema.Int, Row, { indexes: {} }))[0], [[1234, row]])
})

it("ends in a recursive schema, and finds nothing for a pattern", () => {
  const Tree: Schema.Codec<unknown> = Schema.Struct({ parts: Schema.Array(Schema.suspend(() => Tree)) })
  assert.lengthOf(probesOf(Tree), 2)
  assert.isEmpty(probesOf(Schema.String.check(Schema.isPattern(/^sku-/))))
})
