/** Rehearses edits on each kind of state, and changes of the state schema. */
import { assert, describe, it } from "@effect/vitest"
import { DateTime, Effect, HashMap, HashSet, Option, Schema } from "effect"
import { Migration, SortedMap, Table } from "effect-raft"
import {
  blamed,
  boom,
  type Codec,
  type Definition,
  edit,
  enable,
  found,
  other,
  rehearse,
  service
} from "../fixtures/RehearsedLog.ts"

const { Int, Struct, TaggedStruct } = Schema
const Row = Struct({ n: Int })
const rowsOf = (all: ReadonlyArray<number>) => all.map((n) => ({ n }))
const entriesOf = (all: ReadonlyArray<number>) => all.map((n, key) => [key, { n }] as const)
const Rows = Table.schema(Int, Row, { indexes: { byN: ({ n }) => [n] } })
class Holder extends Schema.Class<Holder>("Holder")({ rows: Schema.Array(Row) }) {}

/** Each kind has a function that creates its schema, and one that builds its value from a list of numbers. */
const kinds: Record<string, readonly [() => Codec, (all: ReadonlyArray<number>) => unknown]> = {
  "an array": [() => Schema.Array(Row), rowsOf],
  "a tuple": [() => Schema.Tuple([Schema.String, Row]), (all) => ["last", { n: all.at(-1) ?? 0 }]],
  "a class": [() => Holder, (all) => new Holder({ rows: rowsOf(all) })],
  "a record": [() => Schema.Record(Schema.String, Row), (all) => Object.fromEntries(entriesOf(all))],
  "a Map": [() => Schema.ReadonlyMap(Int, Row), (all) => new Map(entriesOf(all))],
  "a Map with struct keys": [() => Schema.ReadonlyMap(Row, Int), (all) => new Map(all.map((n) => [{ n }, 0]))],
  "a Set": [() => Schema.ReadonlySet(Int), (all) => new Set(all)],
  "a HashMap with struct keys": [
    () => Schema.HashMap(Row, Int),
    (all) => HashMap.fromIterable(all.map((n) => [{ n }, 0] as const))
  ],
  "a HashSet": [() => Schema.HashSet(Int), HashSet.fromIterable],
  "a SortedMap with tuple keys": [
    () => SortedMap.schema(Schema.Tuple([Int, Int]), Row),
    (all) => SortedMap.fromIterable(all.map((n, key) => [[0, key], { n }] as const))
  ],
  "a table": [() => Rows, (all) => entriesOf(all).reduce((rows, row) => Table.set(rows, ...row), Table.empty(Rows))],
  "an Option": [() => Schema.Option(Row), (all) => Option.fromUndefinedOr(rowsOf(all).at(-1))],
  "an encoded Option": [() => Schema.OptionFromNullOr(Row), (all) => Option.fromUndefinedOr(rowsOf(all).at(-1))],
  "a nullable struct": [() => Schema.NullOr(Row), (all) => rowsOf(all).at(-1) ?? null],
  "an optional field": [() => Struct({ n: Schema.optionalKey(Int) }), (all) => rowsOf(all).at(-1) ?? {}],
  "a variant": [
    () => Schema.Union([TaggedStruct("Odd", { half: Int }), TaggedStruct("Even", { half: Int })]),
    (all) => ({ _tag: (all.at(-1) ?? 0) % 2 === 0 ? "Even" : "Odd", half: (all.at(-1) ?? 0) >> 1 })
  ],
  "a date": [() => Schema.DateTimeUtc, (all) => DateTime.makeUnsafe(all.at(-1) ?? 0)],
  bytes: [() => Schema.Uint8Array, (all) => Uint8Array.from(all)]
}

describe.each(Object.entries(kinds))("%s", (_, [schemaOf, valueOf]) => {
  type Change = (all: ReadonlyArray<number>) => ReadonlyArray<number>

  /**
   * `Edit` stores the numbers from 1 to its own, after `change`. `Other` copies that value, so it differs too unless
   * the rehearsal has corrected the state.
   */
  const release = (change: Change, name = "value") =>
    service<Record<string, unknown>>(
      Struct({ [name]: schemaOf(), copy: schemaOf() }),
      { [name]: valueOf([]), copy: valueOf([]) },
      {
        edit: (state, length) => ({ ...state, [name]: valueOf(change(Array.from({ length }, (_, at) => at + 1))) }),
        other: (state) => ({ ...state, copy: state[name] }),
        migrations: name === "value" ? [] : [Migration.rename("value", name)]
      }
    )
  const log = [enable(), ...[1, 2, 0, 2].flatMap((length) => [edit(length), other()])]
  const changes: ReadonlyArray<readonly [Change, ReadonlyArray<string>]> = [
    [(all) => all, []],
    [(all) => all.map((n) => n === 2 ? 3 : n), ["UndeclaredEdit 2"]],
    [(all) => all.length === 1 ? [] : all, ["UndeclaredEdit 1"]],
    [(all) => all.length === 0 ? [1] : all, ["UndeclaredEdit 1"]]
  ]

  it.effect.each(["value", "renamed"])(
    "counts exactly the calls that differ, in the field %s",
    (name) =>
      Effect.forEach(
        changes,
        ([change, expected]) =>
          Effect.map(rehearse(release((all) => all), release(change, name), log), (report) => {
            assert.deepStrictEqual(found(report), expected)
            assert.deepStrictEqual(blamed(report), expected.map(() => "app/Shop.Edit"))
          })
      )
  )
})

describe("a new state schema", () => {
  const log = [enable(), edit(1), other(), edit(2)]
  const Old = Schema.Array(Row)
  const deployed = service(Old, [], { edit: (rows, n) => [...rows, { n }] })
  const withNote =
    <N extends Schema.Codec<number | undefined, unknown>>(note: N) =>
    (added: object, options: Definition<unknown> = {}) =>
      service<unknown>(Schema.Array(Struct({ n: Int, note })), [], {
        edit: (rows, n) => [...Object(rows), { n, ...added }],
        ...options
      })
  const optional = withNote(Schema.optionalKey(Int))
  const defaulted = withNote(Int.pipe(Schema.withDecodingDefaultKey(Effect.succeed(5))))

  it.effect("may add a field that the deployed handlers leave at its default", () =>
    Effect.gen(function*() {
      for (const next of [optional({}), defaulted({ note: 5 })]) {
        assert.deepStrictEqual(found(yield* rehearse(deployed, next, log)), [])
      }
      for (const next of [optional({ note: 6 }), defaulted({ note: 6 })]) {
        assert.deepStrictEqual(found(yield* rehearse(deployed, next, log)), ["UndeclaredEdit 2"])
      }
    }))

  it.effect("rolls back until a new version of a command stores the added field", () =>
    Effect.gen(function*() {
      const unused = yield* rehearse(deployed, optional({}), log)
      assert.isTrue(unused.rollback.isPossible)
      assert.include(unused.rollback.reason, "only until app/Shop stores a field")
      const used = yield* rehearse(deployed, optional({ note: 6 }, { version: 2 }), log)
      assert.deepStrictEqual(found(used), [])
      assert.include(used.rollback.reason, "cannot read the new state of app/Shop")
      assert.isFalse((yield* rehearse(deployed, defaulted({ note: 5 }), log)).rollback.isPossible)
    }))

  it.effect("always rolls back if it renames a field in code only", () =>
    Effect.gen(function*() {
      const Kept = Struct({ a: Int, n: Int, z: Schema.String })
      const Renamed = Struct({ a: Int, k: Int, z: Schema.String }).pipe(Schema.encodeKeys({ k: "n" }))
      const tableOf = (row: Codec) => {
        const Rows = Table.schema(Int, row, { indexes: {} })
        return service(Struct({ rows: Rows }), { rows: Table.empty(Rows) })
      }
      const report = yield* rehearse(tableOf(Kept), tableOf(Renamed), log, { rows: [[1, { a: 1, n: 2, z: "" }]] })
      assert.deepStrictEqual([found(report), report.rollback], [[], { isPossible: true }])
      const Noted = Struct({ ...Kept.fields, note: Schema.optionalKey(Int) })
      const inText = yield* rehearse(tableOf(Schema.fromJsonString(Kept)), tableOf(Schema.fromJsonString(Noted)), log)
      assert.include(inText.rollback.reason, "only until")
    }))

  it.effect("does not roll back if a new `onDue` stores a new variant", () =>
    Effect.gen(function*() {
      const timed = (result: string) => ({
        due: (state: string) => state === "open" ? 10 : Infinity,
        onDue: () => result
      })
      const before = service<string>(Schema.Literals(["open", "closed"]), "open", timed("closed"))
      const Next = Schema.Literals(["open", "closed", "expired"])
      const after = service<string>(Next, "open", { ...timed("expired"), dueVersion: 2 })
      assert.isFalse((yield* rehearse(before, after, [enable("app/Shop+due")])).rollback.isPossible)
    }))

  it.effect("may rename a field twice, and the field around it", () =>
    Effect.gen(function*() {
      const before = service(Struct({ rows: Old }), { rows: [] }, { edit: (_, n) => ({ rows: [{ n }] }) })
      const after = (offset: number) =>
        service(
          Struct({ all: Schema.Array(Struct({ k: Int })) }),
          { all: [] },
          {
            edit: (_, n) => ({ all: [{ k: n + offset }] }),
            migrations: [
              Migration.rename("rows.n", "m"),
              Migration.rename("rows", "all"),
              Migration.rename("all.m", "k")
            ]
          }
        )
      assert.deepStrictEqual(found(yield* rehearse(before, after(0), log)), [])
      assert.deepStrictEqual(found(yield* rehearse(before, after(1), log)), ["UndeclaredEdit 2"])
    }))

  it.effect("is reported if it drops a table that the log has filled", () =>
    Effect.gen(function*() {
      const before = service(
        Struct({ kept: Old, rows: Old }),
        { kept: [], rows: [] },
        { edit: (state, n) => ({ ...state, rows: [{ n }] }) }
      )
      const report = yield* rehearse(before, service(Struct({ kept: Old }), { kept: [] }), log)
      assert.deepStrictEqual(found(report), ["RestoreFails 1"])
      assert.include(report.problems[0]?.example, `Migration.remove("rows")`)
    }))

  describe("that lacks a variant", () => {
    const stages = ["draft", "review", "done"]
    const release = (known: ReadonlyArray<string>) =>
      service<string>(Schema.Literals(known), "draft", { edit: (_, n) => known[n] ?? "done" })
    const [before, after] = [release(stages), release(["draft", "done"])]

    it.effect("is reported if only the snapshot has that variant", () =>
      Effect.map(rehearse(before, after, [enable(), edit(0)], "review"), (report) => {
        assert.deepStrictEqual(found(report), ["RestoreFails 1"])
        assert.include(report.unchecked.join(), "1 call of app/Shop could not be compared")
      }))

    it.effect("is reported if only an intermediate state has it", () =>
      Effect.map(
        rehearse(before, after, [enable(), edit(1), edit(0)]),
        (report) => assert.deepStrictEqual(found(report), ["RestoreFails 1"])
      ))
  })
})

describe("a migration that computes a field", () => {
  const Old = Struct({ euros: Int, calls: Int })
  const New = Struct({ cents: Int, calls: Int })
  const deployed = service(
    Old,
    { euros: 0, calls: 0 },
    {
      edit: (state, n) => ({ ...state, euros: state.euros + n }),
      other: (state) => ({ ...state, calls: state.calls + 1 })
    }
  )
  const toCents = (name: string) => Migration.set(name, Int, { row: { euros: Int } }, ({ euros }) => 100 * euros)
  const migrations = {
    "set and remove": [Migration.all([toCents("cents"), Migration.remove("euros")])],
    "set and rename": [toCents("euros"), Migration.rename("euros", "cents")],
    convert: [Migration.convert(Old, New, ({ calls, euros }) => ({ calls, cents: 100 * euros }))]
  }

  describe.each(Object.entries(migrations))("with %s", (_, migrations) => {
    const deploy = (factor: number, step: number, log = [edit(), other(), edit(), other(), edit()]) => {
      const next = service(
        New,
        { cents: 0, calls: 0 },
        {
          edit: (state, n) => ({ ...state, cents: state.cents + factor * n }),
          other: (state) => ({ ...state, calls: state.calls + step }),
          migrations
        }
      )
      return rehearse(deployed, next, [enable(), ...log])
    }

    it.effect("passes if the handlers agree with it", () =>
      Effect.map(deploy(100, 1), (report) => assert.deepStrictEqual(found(report), [])))

    it.effect("names only the handler that writes a disagreeing value", () =>
      Effect.map(deploy(10, 1), (report) => {
        assert.deepStrictEqual(found(report), ["MigrationDisagrees 1"])
        assert.match(report.problems[0]?.example ?? "", /^state.cents: 300 becomes 30 .* written by app\/Shop.Edit$/)
      }))

    it.effect("is compared before each correction of an edited handler erases the disagreement", () =>
      Effect.gen(function*() {
        for (const log of [[edit(), other()], [other(), edit(), other()]]) {
          assert.include(found(yield* deploy(10, 2, log)), "MigrationDisagrees 1")
        }
      }))
  })

  it.effect("may convert a field in place", () =>
    Effect.gen(function*() {
      const next = service(
        Old,
        { euros: 0, calls: 0 },
        {
          edit: (state, n) => ({ ...state, euros: state.euros + 100 * n }),
          migrations: [Migration.convert(Old, Old, (state) => ({ ...state, euros: 100 * state.euros }))]
        }
      )
      assert.deepStrictEqual(found(yield* rehearse(deployed, next, [enable(), edit(), edit()])), [])
    }))

  it.effect("is reported if it fails only on the snapshot", () =>
    Effect.gen(function*() {
      const step = Migration.set("euros", Int, { row: { euros: Int } }, ({ euros }) => euros === 13 ? boom() : euros)
      const next = service(Old, { euros: 0, calls: 0 }, { migrations: [step] })
      const report = yield* rehearse(deployed, next, [enable(), edit()], { euros: 13, calls: 0 })
      assert.deepStrictEqual(found(report), ["RestoreFails 1"])
    }))
})

describe("a step on a tree", () => {
  interface Part {
    readonly price: number
    readonly parts: ReadonlyArray<Part>
  }
  const Part: Schema.Codec<Part> = Struct({ price: Int, parts: Schema.Array(Schema.suspend(() => Part)) })
  const release = (...migrations: Array<Migration.Migration>) =>
    service(Struct({ root: Part }), { root: { price: 0, parts: [] } }, { migrations })
  const inCents = ({ parts, price }: Part): Part => ({ price: price * 100, parts: parts.map(inCents) })
  const top = Migration.set("root.price", Int, { row: { price: Int } }, ({ price }) => price * 100)
  const whole = Migration.set("root", Part, { row: { root: Part } }, ({ root }) => inCents(root))

  it.effect("is reported if it converts only the top, and the advice leads to the fix", () =>
    Effect.gen(function*() {
      const report = yield* rehearse(release(), release(top), [enable()])
      assert.deepStrictEqual(found(report), ["PartialStep 1"])
      assert.strictEqual(report.problems[0]?.example, "root.parts.price stays as it is")
      assert.include(report.problems[0]?.advice, "a `set` of \"root\"")
      assert.deepStrictEqual(found(yield* rehearse(release(), release(whole), [enable()])), [])
    }))

  it.effect("is not reported once it is deployed, because it can no longer be edited", () =>
    Effect.map(rehearse(release(top), release(top), [enable()]), (report) => assert.deepStrictEqual(found(report), [])))
})
