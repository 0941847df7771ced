/** Tests the warning about stored rows that fail a check. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Redacted, Schema, Stream } from "effect"
import * as Replicated from "effect-raft/Replicated"
import * as Table from "effect-raft/Table"
import * as TypedNodes from "../../../clusters/TypedNodes.ts"

type Codec = Schema.Codec<unknown, unknown>

/** Restores the state `{ value: json }` twice, and returns the warnings. `old` is the schema before a migration. */
const load = Effect.fnUntraced(function*(schema: Codec, json: unknown, old?: Codec) {
  const stateOf = (value: Codec) => Schema.Struct({ value: Schema.optionalKey(value) })
  class Blog extends Replicated.Service<Blog>()("test/Blog", { state: stateOf(schema), commands: {}, queries: {} }) {}
  const migrations = old === undefined ? [] : [Replicated.migrateFrom(stateOf(old), (state) => state)]
  const machine = yield* Blog.toLayer({}, {}, { migrations }).machine
  const { layer, lines } = TypedNodes.logged()
  const restore = machine.restore(Stream.make(new TextEncoder().encode(JSON.stringify({ value: json }))))
  yield* Effect.provide(Effect.andThen(restore, restore), layer)
  return lines.join("\n")
})

const Short = Schema.String.check(Schema.isMaxLength(3))
const tableOf = (title: Schema.String) => {
  class Article extends Schema.Class<Article>("Article")({ title, note: Schema.OptionFromOptionalKey(Short) }) {}
  return Table.schema(Schema.Int, Article, { indexes: {} })
}
const rows = Array.from({ length: 900 }, (_, id) => [id, { title: id % 300 === 7 ? "long" : "ok" }] as const)

describe("stored rows that fail a check", () => {
  it.effect("are reported once, with the table, the count and a key, also after a migration", () =>
    Effect.gen(function*() {
      for (const old of [undefined, tableOf(Schema.String)]) {
        assert.match(
          yield* load(tableOf(Short), rows, old),
          /^test\/Blog: 3 stored rows of `state.value` fail a check, for example at the key 7: title: .*at most 3\. .*$/
        )
      }
    }))

  it.effect("are found in other collections, and so are values outside collections", () =>
    Effect.gen(function*() {
      class Holder extends Schema.Class<Holder>("Holder")({ all: Schema.OptionFromNullOr(Schema.Array(Short)) }) {}
      const Ordered = Schema.Struct({ a: Schema.Int, b: Schema.Int }).check(Schema.makeFilter(({ a, b }) => a < b))
      const cases: ReadonlyArray<readonly [Codec, unknown, RegExp]> = [
        [Holder, { all: ["a", "long"] }, /1 stored row of `state.value.all` .* key 1:/],
        [Schema.HashMap(Schema.String, Ordered), [["k", { a: 2, b: 1 }]], /1 stored row .* key "k"/],
        [Schema.Record(Short, Schema.Int), { a: 1, long: 2 }, /1 stored row .* key "long"/],
        [Schema.HashSet(Short), ["a", "long"], /1 stored row .* key "long"/],
        [Schema.NullOr(Short), "long", /the stored value of `state.value` fails/],
        [Schema.Array(Short).check(Schema.isMaxLength(1)), ["a", "b"], /the stored value .* at most 1/]
      ]
      for (const [schema, json, pattern] of cases) assert.match(yield* load(schema, json), pattern)
    }))

  it.effect("are reported without Redacted values", () =>
    Effect.gen(function*() {
      const Secret = Schema.Redacted(Schema.String)
      const Weak = Secret.check(Schema.makeFilter((secret) => `${Redacted.value(secret)} is weak`))
      for (const row of [Weak, Schema.Redacted(Short)]) {
        const warning = yield* load(Schema.HashMap(Secret, row), [["hunter1", "hunter2"]])
        assert.include(warning, "at the key \"<redacted>\"")
        assert.notInclude(warning, "hunter")
      }
    }))

  it.effect("are not reported if a migration relaxes the check", () =>
    Effect.map(load(tableOf(Schema.String), rows, tableOf(Short)), (warning) => assert.strictEqual(warning, "")))

  it.effect("are not searched for in a valid state", () =>
    Effect.gen(function*() {
      let calls = 0
      const Counted = Schema.String.check(Schema.makeFilter(() => ++calls > 0))
      assert.strictEqual(yield* load(Schema.Array(Counted), ["a", "b", "c"]), "")
      assert.strictEqual(calls, 2 * 3)
    }))
})
