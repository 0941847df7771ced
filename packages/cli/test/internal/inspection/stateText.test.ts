import { assert, it } from "@effect/vitest"
import type { Schema } from "effect"
import * as StateText from "../../../src/internal/inspection/stateText.ts"

const linesOf = (...values: ReadonlyArray<Schema.Json>) => {
  const rows = values.map((value, key) => ({ key, value }))
  return StateText.print({ _tag: "Page", asOf: 7, size: rows.length, rows, next: null }).split("\n")
}

it("a missing field, null and an empty string look different", () => {
  assert.deepStrictEqual(linesOf({ a: null }, { a: "null", toString: "" }), [
    "  key  a       toString",
    "  0    null",
    "  1    \"null\"  \"\"",
    "2 rows at entry 7."
  ])
})

it("rows that are not all objects share a column, which shortens long values", () => {
  assert.deepStrictEqual(linesOf({ a: 1 }, "x".repeat(61)).slice(0, 3), [
    "  key  value",
    "  0    {\"a\":1}",
    `  1    ${"x".repeat(60)}…`
  ])
})

it("an empty page has no heading", () => assert.deepStrictEqual(linesOf(), ["0 rows at entry 7."]))

it("a string with an escape is printed as JSON, which a path or a bound reads back", () => {
  assert.strictEqual(linesOf("a\u202e")[1], `  0    "a\\u202e"`)
})
