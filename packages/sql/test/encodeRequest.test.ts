/** Building requests: seeds, parameter conversion, and the warning for multiple statements. */
import { assert, it } from "@effect/vitest"
import { Effect, Logger, Random } from "effect"
import * as EncodeRequest from "../src/internal/client/encodeRequest.ts"
import { hasSecondStatement } from "../src/internal/parsing/tokenizer.ts"

it.effect("clients generate distinct seeds, even with the same Random seed", () =>
  Effect.gen(function*() {
    const client = Random.withSeed(EncodeRequest.make, "same")
    const clients = yield* Effect.replicateEffect(client, 20)
    const requests = yield* Effect.forEach(clients, (make) => make("SELECT random()", [], "rows"))
    assert.strictEqual(new Set(requests.map(({ seed }) => seed)).size, 20)
  }))

const trigger = "CREATE TRIGGER c AFTER INSERT ON t BEGIN SELECT CASE WHEN 1 THEN 2 END; DELETE FROM u; END"

it.effect.each<[string, number]>([
  ["CREATE TABLE t (n); CREATE UNIQUE INDEX i ON t (n)", 1],
  [";DELETE FROM t;;DELETE FROM u;", 1],
  [`${trigger}; DELETE FROM t`, 1],
  [`${trigger};`, 0],
  [`EXPLAIN ${trigger}`, 0],
  ["; DELETE FROM t; ; -- and nothing; else", 0],
  ["SELECT ';', \"a;b\", [c;d] /* ; e */", 0]
])(
  "SQL with a second statement, which SQLite ignores, logs one warning: %s",
  ([sql, warnings]) =>
    Effect.gen(function*() {
      assert.strictEqual(hasSecondStatement(sql), warnings === 1)
      const lines: Array<string> = []
      const make = yield* EncodeRequest.make
      const logger = Logger.layer([Logger.make(({ message }) => lines.push(String(message)))])
      const requests = yield* Effect.provide(Effect.replicateEffect(make(sql, [], "rows"), 2), logger)
      assert.deepStrictEqual(requests.map(({ sql }) => sql), [sql, sql])
      assert.lengthOf(lines, warnings)
      for (const line of lines) assert.include(line, sql)
    })
)

it.effect.each([
  [new Date(0), "[object Date]"],
  [undefined, "[object Undefined]"],
  [Symbol("s"), "[object Symbol]"],
  [2n ** 63n, "bigint 9223372036854775808"]
])("the error identifies a parameter that SQLite cannot store: %#", ([param, name]) =>
  Effect.gen(function*() {
    const make = yield* EncodeRequest.make
    const { message } = yield* Effect.flip(make("SELECT ?, ?", [1, param], "rows"))
    assert.strictEqual(message, `SQLite cannot store parameter 2: ${String(name)}`)
  }))

it("a one-megabyte trigger is scanned without timing out", () => {
  assert.isFalse(hasSecondStatement(`CREATE TRIGGER c AFTER INSERT ON t BEGIN ${"SELECT 1; ".repeat(100_000)} END;`))
})
