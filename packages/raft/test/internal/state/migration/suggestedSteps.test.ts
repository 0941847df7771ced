import { assert, describe, it } from "@effect/vitest"
import { Effect, Schema, Stream } from "effect"
import { Migration, Replicated } from "effect-raft"
import { SnapshotCapabilities } from "effect-raft/shared/SnapshotCapabilities"
import * as Text from "effect-raft/shared/Text"
import { runInThisContext } from "node:vm"
import { unmigrated } from "../../../../src/internal/checks/replay/replayAdvice.ts"

type Codec = Schema.Codec<unknown, unknown>
type Migrations = Replicated.LayerOptions<unknown>["migrations"]
const { Array: List, Finite, String: Name, Struct } = Schema

const other = Replicated.Service()("app/Other", { state: Schema.Null, commands: {}, queries: {} }).toLayer(null, {})

/** Returns the JSON of the restored state, or the message of the refusal. */
const restore = (state: Codec, initial: unknown, stored: unknown, migrations: Migrations = [], isAlone = true) =>
  Effect.gen(function*() {
    const layer = Replicated.Service()("app/Shop", { state, commands: {}, queries: {} })
      .toLayer(Schema.decodeUnknownSync(Schema.toCodecJson(state))(initial), {}, { migrations })
    const machine = yield* Replicated.describe(isAlone ? [layer] : [layer, other]).machine
    yield* machine.restore(Stream.succeed(Text.encode(JSON.stringify(stored)))).pipe(
      Effect.provideService(SnapshotCapabilities, () => machine.abilities ?? [])
    )
    return (yield* Stream.runCollect(yield* machine.snapshot)).map((chunk) => Text.decode(chunk)).join("")
  }).pipe(Effect.catchDefect((defect) => Effect.succeed(String(Object(defect).detail ?? defect))))

const lineIn = (message: string): string => /`migrations`: (.*?\))\. /.exec(message)?.[1] ?? assert.fail(message)

const paste = (line: string): Migration.Migration =>
  runInThisContext(`(Migration, Schema) => ${line}`)(Migration, Schema)

const edits: Record<string, readonly [fields: Record<string, Codec>, stored: object, expected: object]> = {
  "a renamed field": [{ title: Name }, { name: "a" }, { title: "a" }],
  "a renamed collection": [{ b: List(Name) }, { a: ["x"] }, { b: ["x"] }],
  "a name with a dot": [{ "c.d": Name }, { "a.b": "x" }, { "c.d": "x" }],
  "a removed field": [{ a: Name }, { a: "x", b: 1 }, { a: "x" }],
  "a field removed beside collections": [{ a: List(Name) }, { a: [], b: 1 }, { a: [] }],
  "new fields": [
    { a: Name, b: Schema.DateTimeUtc, c: Schema.Option(Name), d: List(Name) },
    { a: "x" },
    { a: "x", b: "1970-01-01T00:00:00.000Z", c: { _tag: "None" }, d: [] }
  ],
  "changed types": [{ a: Name, b: Schema.Number, c: List(Name) }, { a: 1, b: "2", c: "x" }, { a: "1", b: 2, c: ["x"] }],
  "a rename inside a rename": [{ b: Struct({ d: Finite }) }, { a: { c: 1 } }, { b: { d: 1 } }],
  "a field that is no longer optional": [
    { a: List(Struct({ b: Name })) },
    { a: [{ b: "x" }, {}, { b: null }] },
    { a: [{ b: "x" }, { b: "" }, { b: "" }] }
  ]
}

const places: Record<string, readonly [(fields: Record<string, Codec>) => Codec, (row: object) => unknown]> = {
  "a struct": [(fields) => Struct(fields), (row) => row],
  "a map of classes": [
    (fields) => Schema.HashMap(Name, Schema.Class<object>("Row")(fields)),
    (row) => [["k", row]]
  ],
  "a record": [(fields) => Schema.Record(Name, Schema.NullOr(Struct(fields))), (row) => ({ k: row, l: null })],
  "an option": [(fields) => Schema.Option(Struct(fields)), (value) => ({ _tag: "Some", value })],
  "a variant": [
    (fields) => List(Schema.Union([Struct({ kind: Schema.tag("x") }), Struct({ kind: Schema.tag("y"), ...fields })])),
    (row) => [{ kind: "x" }, { kind: "y", ...row }]
  ]
}

describe.each(Object.entries(places))("in %s, the printed entry", (_, [schemaOf, jsonOf]) => {
  for (const [name, [fields, before, after]] of Object.entries(edits)) {
    it.effect(`migrates ${name}`, () =>
      Effect.gen(function*() {
        const [state, stored, value] = [Struct({ at: schemaOf(fields) }), { at: jsonOf(before) }, { at: jsonOf(after) }]
        const line = lineIn(yield* restore(state, value, stored))
        const restored = yield* restore(state, value, stored, [paste(line)])
        assert.strictEqual(JSON.stringify(Object.values(JSON.parse(restored))), JSON.stringify([2, value]), line)
      }))
  }
})

const Listings = Struct({ listings: List(Struct({ title: Name })) })
const empty = { listings: [] }

it.effect("fits the entry into an alarm, after the advice for a rollback", () =>
  Effect.gen(function*() {
    for (const isAlone of [true, false]) {
      const detail = yield* restore(Listings, empty, { listings: [{ title: "a", views: 1 }] }, [], isAlone)
      assert.match(detail.slice(0, 400), /newer version wrote it.*Migration\.remove\("listings\.views"\)/)
      assert.match(
        unmigrated(["app/Shop"], 7, detail).slice(0, 400),
        /roll back.*REPLAY=7.*remove\("listings\.views"\)/
      )
    }
  }))

it.effect("prints the next entry for a state that earlier steps have migrated", () =>
  Effect.gen(function*() {
    const detail = yield* restore(Listings, empty, { items: [], old: 1 }, [Migration.remove("old")])
    assert.strictEqual(lineIn(detail), `Migration.rename("items", "listings")`)
    const extra = yield* restore(Listings, empty, { listings: [], old: 1, more: 1 }, [Migration.remove("old")])
    assert.strictEqual(lineIn(extra), `Migration.remove("more")`)
  }))

it.effect("prints an entry that can follow a migrateFrom", () =>
  Effect.gen(function*() {
    const [first, stored] = [Replicated.migrateFrom(Finite, () => empty), {
      "effect-raft/state": 2,
      value: { listings: [{}] }
    }]
    const line = lineIn(yield* restore(Listings, empty, stored, [first]))
    assert.include(yield* restore(Listings, empty, stored, [first, paste(line)]), `[{"title":""}]`)
  }))

it.effect("prints no entry if the schema of a migrateFrom is wrong", () =>
  Effect.gen(function*() {
    const migrations = [Replicated.migrateFrom(Listings, (state) => state)]
    const detail = yield* restore(Listings, empty, { listings: [{ name: "a" }] }, migrations)
    assert.include(detail, "the schema of entry 1")
    assert.notInclude(detail, "Migration.")
  }))

it.effect("leaves a conversion open if it would lose data", () =>
  Effect.gen(function*() {
    assert.include(lineIn(yield* restore(Listings, empty, { listings: [{ title: { en: "a" } }] })), "=> YOUR_VALUE")
  }))

it.effect.each(
  [
    [{ title: "a", views: 1 }, "`remove` discards data"],
    [{ name: "a" }, "discard the old one with `remove`"],
    [{ title: { en: "a" } }, "`set` overwrites each stored value"]
  ] as const
)(
  "says which data the remedy for %j discards",
  ([row, note]) => Effect.map(restore(Listings, empty, { listings: [row] }), (detail) => assert.include(detail, note))
)

it.effect("prints a step that leaves an optional key absent", () =>
  Effect.gen(function*() {
    const [state, stored] = [List(Struct({ zip: Schema.optionalKey(Name) })), [{ zip: 1234 }, {}]]
    const line = lineIn(yield* restore(state, [], stored)).replace("YOUR_VALUE", "row.zip?.toString()")
    assert.include(yield* restore(state, [], stored, [paste(line)]), `[{"zip":"1234"},{}]`)
  }))

it.effect("prints a step that reaches a variant named None", () =>
  Effect.gen(function*() {
    const state = List(Schema.Union(["None", "Weekly"].map((tag) => Schema.TaggedStruct(tag, { note: Name }))))
    const line = lineIn(yield* restore(state, [], [{ _tag: "None" }]))
    assert.include(yield* restore(state, [], [{ _tag: "None" }], [paste(line)]), `[{"_tag":"None","note":""}]`)
  }))

it.effect("does not blame the order of the services for a step that throws", () =>
  Effect.gen(function*() {
    const step = Migration.set("listings.title", Name, {}, () => assert.fail("no title"))
    const detail = yield* restore(Listings, empty, { listings: [{}] }, [step], false)
    assert.include(detail, "no title")
    assert.notInclude(detail, "original order")
  }))
