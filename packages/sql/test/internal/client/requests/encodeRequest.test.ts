/** Building requests: seeds, parameter conversion, and splitting a string into statements. */
import { assert, it } from "@effect/vitest"
import { Effect, Random } from "effect"
import * as EncodeRequest from "../../../../src/internal/client/requests/encodeRequest.ts"
import { statementsOf } from "../../../../src/internal/statements/parsing/script.ts"

it.effect("clients generate distinct seeds, even with the same Random seed", () =>
  Effect.gen(function*() {
    const client = Random.withSeed(EncodeRequest.make, "same")
    const clients = yield* Effect.replicateEffect(client, 20)
    const requests = yield* Effect.forEach(clients, (make) => make("SELECT random()", [], "rows"))
    assert.strictEqual(new Set(requests.flat().map(({ seed }) => seed)).size, 20)
  }))

const trigger = "CREATE TRIGGER c AFTER INSERT ON t BEGIN SELECT CASE WHEN 1 THEN 2 END; DELETE FROM u; END"

it.effect.each<[string, ReadonlyArray<string>?]>([
  ["CREATE TABLE t (n); CREATE UNIQUE INDEX i ON t (n)", ["CREATE TABLE t (n)", "CREATE UNIQUE INDEX i ON t (n)"]],
  [";DELETE FROM t;;DELETE FROM u;", ["DELETE FROM t", "DELETE FROM u"]],
  [`${trigger}; DELETE FROM t`, [trigger, "DELETE FROM t"]],
  [`${trigger};`],
  [`EXPLAIN ${trigger}`],
  ["; DELETE FROM t; ; -- and nothing; else"],
  ["SELECT ';', \"a;b\", [c;d] /* ; e */"]
])(
  "each statement gets a request, and a single statement is unchanged: %s",
  ([sql, expected = [sql]]) =>
    Effect.gen(function*() {
      const make = yield* EncodeRequest.make
      assert.deepStrictEqual((yield* make(sql, [], "rows")).map(({ sql }) => sql), expected)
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
  assert.lengthOf([...statementsOf(`CREATE TRIGGER c AFTER INSERT ON t BEGIN ${"SELECT 1; ".repeat(100_000)} END;`)], 1)
})
