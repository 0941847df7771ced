/** Rehearses new checks and indexes on stored rows, and what the report quotes from them. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, HashMap, Option, Redacted, Schema } from "effect"
import { Migration, Replicated, Table } from "effect-raft"
import { boom, call, type Codec, edit, enable, found, rehearse, service } from "../fixtures/RehearsedLog.ts"

const { Int, Struct } = Schema
const Row = Struct({ n: Int })
const tableOf = (keyOf: (n: number) => readonly [number | string, ...Array<number>], isUnique = true) =>
  Table.schema(Int, Row, { indexes: { by: ({ n }) => keyOf(n) }, unique: isUnique ? ["by"] : [] })
const rows = [[1, { n: 1 }], [2, { n: 2 }], [3, { n: 3 }]]
const holding = (schema: Codec) => service(Schema.NullOr(schema), null)
const deploy = (before: Codec, after: Codec, stored: unknown) => rehearse(holding(before), holding(after), [], stored)
const distinct = tableOf((n) => [n])

describe("a unique index", () => {
  it.effect.each<readonly [string, (table: Codec) => Codec, unknown]>([
    ["an Option", Schema.Option, { _tag: "Some", value: rows }],
    ["an array", Schema.Array, [[], rows]],
    ["a tuple", (table) => Schema.Tuple([Int, table]), [0, rows]],
    ["a record", (table) => Schema.Record(Schema.String, table), { a: rows }],
    ["the row of a map", (table) => Schema.HashMap(Int, Struct({ table })), [[1, { table: rows }]]]
  ])(
    "is checked inside %s",
    ([, around, stored]) =>
      Effect.map(
        deploy(around(distinct), around(tableOf(() => [0])), stored),
        (report) => assert.deepStrictEqual(found(report), ["Duplicates 2"])
      )
  )

  it.effect("compares every part of a key, with its type", () =>
    Effect.gen(function*() {
      for (const next of [tableOf((n) => [0, n]), tableOf((n) => [n === 2 ? "1" : n]), tableOf(() => [0], false)]) {
        assert.deepStrictEqual(found(yield* deploy(distinct, next, rows)), [])
      }
    }))
})

describe("a check", () => {
  const below = (max: number) => Int.check(Schema.isLessThan(max))
  const state = (a: number, b: number) =>
    Struct({ a: Schema.HashMap(Int, Struct({ n: below(a) })), b: Schema.HashMap(Int, Struct({ n: below(b) })) })

  it.effect("that the deployed version fails too is a problem only for more rows, or another table", () =>
    Effect.gen(function*() {
      const after = (next: Codec) => deploy(state(3, 9), next, { a: rows, b: rows })
      const same = yield* after(state(3, 9))
      assert.deepStrictEqual(found(same), [])
      assert.include(same.unchecked.join(), "state.a fail a check in the deployed version too")
      assert.deepStrictEqual(found(yield* after(state(2, 9))), ["InvalidRows 2"])
      assert.deepStrictEqual(found(yield* after(state(3, 3))), ["InvalidRows 1"])
    }))

  it.effect("is reported for a value outside any table", () =>
    Effect.map(deploy(Row, Struct({ n: below(1) }), { n: 1 }), (report) => {
      assert.deepStrictEqual(found(report), ["InvalidRows 1"])
      assert.include(report.problems[0]?.summary, "the stored value of state.n")
    }))

  it.effect("is applied to the migrated rows", () =>
    Effect.gen(function*() {
      const step = Migration.set("a.n", Int, { row: { n: Int } }, ({ n }) => 4 * n)
      const next = service(Schema.NullOr(state(9, 9)), null, { migrations: [step] })
      assert.deepStrictEqual(found(yield* rehearse(holding(state(9, 9)), next, [], { a: rows, b: [] })), [
        "InvalidRows 1"
      ])
    }))
})

describe("a report hides a secret", () => {
  const Secret = Schema.RedactedFromValue(Schema.String)
  const secret = `hunter"2`
  const assertHidden = (report: { readonly problems: ReadonlyArray<{ readonly example: string }> }) => {
    assert.match(report.problems[0]?.example ?? "", /<redacted>|may quote a/)
    assert.notInclude(JSON.stringify(report), "hunter")
  }
  const Users = Schema.HashMap(Int, Struct({ token: Secret }))
  const users = [[1, { token: secret }]]
  const reveal = (all: typeof Users.Type) => boom(Redacted.value(Option.getOrThrow(HashMap.get(all, 1)).token))

  it.effect("that a new version of a handler quotes from a row", () =>
    Effect.map(
      rehearse(
        service(Users, HashMap.empty()),
        service(Users, HashMap.empty(), { version: 2, edit: reveal }),
        [enable(), edit()],
        users
      ),
      assertHidden
    ))

  it.effect("that a migration quotes", () =>
    Effect.gen(function*() {
      const next = service(Users, HashMap.empty(), { migrations: [Replicated.migrateFrom(Users, reveal)] })
      assertHidden(yield* rehearse(service(Users, HashMap.empty()), next, [], users))
    }))

  it.effect("that a migration quotes from the snapshot, although the log has replaced it", () =>
    Effect.gen(function*() {
      const before = service(Users, HashMap.empty(), { edit: () => HashMap.empty() })
      const migration = Replicated.migrateFrom(Users, (all) => HashMap.isEmpty(all) ? all : reveal(all))
      assertHidden(
        yield* rehearse(before, service(Users, HashMap.empty(), { migrations: [migration] }), [enable(), edit()], users)
      )
    }))

  it.effect("that a migration quotes from a state in the middle of the log", () =>
    Effect.gen(function*() {
      const set = (_: unknown, n: number) =>
        HashMap.fromIterable(n === 0 ? [] : [[1, { token: Redacted.make(secret) }]])
      const migration = Replicated.migrateFrom(Users, (all) => HashMap.isEmpty(all) ? all : reveal(all))
      const before = service(Users, HashMap.empty(), { edit: set })
      const after = service(Users, HashMap.empty(), { migrations: [migration] })
      assertHidden(yield* rehearse(before, after, [enable(), edit(1), edit(0)]))
    }))

  it.effect("that an index or a check quotes", () =>
    Effect.gen(function*() {
      const User = Struct({ token: Secret })
      const table = (row: typeof User, keyOf: (token: string) => readonly [number] = () => [0]) =>
        Table.schema(Int, row, { indexes: { by: ({ token }) => keyOf(Redacted.value(token)) } })
      const Checked = User.check(Schema.makeFilter(({ token }) => `${Redacted.value(token)} is too short`))
      for (const next of [table(User, boom), table(Checked)]) assertHidden(yield* deploy(table(User), next, users))
    }))

  it.effect("that is only in a payload", () =>
    Effect.gen(function*() {
      class Shop extends Replicated.Service<Shop>()("app/Shop", {
        state: Int,
        commands: { LogIn: Replicated.command({ payload: { token: Secret } }) },
        queries: {}
      }) {}
      const before = Shop.toLayer(0, { LogIn: (state) => [state, undefined] })
      const after = Shop.toLayer(0, { LogIn: (_, { token }) => boom(Redacted.value(token)) })
      assertHidden(yield* rehearse(before, after, [enable(), call("LogIn", { token: secret })]))
    }))
})
