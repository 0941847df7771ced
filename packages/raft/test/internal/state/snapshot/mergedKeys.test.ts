/** A snapshot is refused if two keys of one of its maps decode to the same key. */
import { assert, describe, it } from "@effect/vitest"
import { Cause, Effect, Schema, SchemaTransformation, Stream } from "effect"
import { Migration, Replicated, SortedMap, Table } from "effect-raft"
import { SnapshotCapabilities } from "effect-raft/shared/SnapshotCapabilities"
import * as Text from "effect-raft/shared/Text"
import * as Codecs from "../../../../src/internal/service/format/codecs.ts"
import * as StateMigrations from "../../../../src/internal/service/format/stateMigrations.ts"
import { restoreFrom } from "../../../../src/internal/service/restore/restoreState.ts"
import { capability } from "../../../../src/internal/state/normalize/stateRule.ts"
import { type Codec, errorOf, layerOf, type Migrations, restore } from "../../../fixtures/MigratedState.ts"
import { enable, found, rehearse, service } from "../../../fixtures/RehearsedLog.ts"

const { Int, Struct } = Schema
const Lower = Schema.String.pipe(Schema.decode(SchemaTransformation.toLowerCase()))
type Key = typeof Lower | typeof Schema.String

type Keys = ReadonlyArray<string>
const pairsOf = (keys: Keys) => keys.map((key) => [key, 1])
const [distinct, equal] = [["Ann", "bob"], ["Ann", "ann", "bob"]]

/** Each kind of map has a schema for a schema of its keys, and its JSON for a list of keys. */
const maps: ReadonlyArray<readonly [string, (key: Key) => Codec, (keys: Keys) => unknown]> = [
  ["a HashMap", (key) => Schema.HashMap(key, Int), pairsOf],
  ["a ReadonlyMap", (key) => Schema.ReadonlyMap(key, Int), pairsOf],
  ["a SortedMap", (key) => SortedMap.schema(key, Int), pairsOf],
  ["a Table", (key) => Table.schema(key, Int, { indexes: { byValue: (value) => [value] } }), pairsOf],
  ["a record", (key) => Schema.Record(key, Int), (keys) => Object.fromEntries(pairsOf(keys))]
]

const treeOf = (map: Codec): Codec => {
  const Tree: Codec = Struct({ map: Schema.optionalKey(map), children: Schema.Array(Schema.suspend(() => Tree)) })
  return Tree
}

/** Each place has a schema for the schema of its map, and its JSON for the JSON of that map. */
const places: ReadonlyArray<readonly [string, (map: Codec) => Codec, (json: unknown) => unknown]> = [
  ["a field", (map) => map, (json) => json],
  ["a row", (map) => Schema.HashMap(Int, Struct({ map })), (map) => [[1, { map }]]],
  ["a record", (map) => Schema.Record(Schema.String, map), (a) => ({ a })],
  ["a tuple", (map) => Schema.Tuple([Schema.String, map]), (json) => ["a", json]],
  ["an Option", (map) => Schema.Option(map), (value) => ({ _tag: "Some", value })],
  ["an encoded Option", (map) => Schema.OptionFromNullOr(map), (json) => json],
  ["a class", (map) => Schema.Class<object>("Holder")({ map }), (map) => ({ map })],
  ["a union", (map) => Schema.Union([Struct({ n: Int }), Struct({ map })]), (map) => ({ map })],
  ["a renamed field", (map) => Struct({ map }).pipe(Schema.encodeKeys({ map: "m" })), (m) => ({ m })],
  [
    "a field with a default",
    (map) => Struct({ map: map.pipe(Schema.withDecodingDefaultKey(Effect.die("unused"))) }),
    (map) => ({ map })
  ],
  ["a tree", treeOf, (map) => ({ children: [{ children: [] }, { map, children: [] }] })]
]

const stateOf = (users: Codec) => Schema.NullOr(Struct({ users, other: Schema.Array(Int) }))
const load = (schema: Codec, users: unknown, migrations: Migrations = [], capabilities?: Keys) =>
  restore(layerOf(stateOf(schema), null, migrations), { users, other: [] }, 4096, capabilities)

const refusal = /^app\/App: .*several stored keys of users.* decode to the same key/

describe.each(maps)("%s", (_, mapOf, jsonOf) => {
  const [former, lowered] = [mapOf(Schema.String), mapOf(Lower)]

  it.each(places)("in %s is restored only if its keys stay distinct", async (_, placeOf, wrap) => {
    const schema = placeOf(lowered)
    const { logged, text } = await load(schema, wrap(jsonOf(distinct)))
    assert.deepStrictEqual([logged, text.match(/ann|bob/gi)?.toSorted()], [[], ["ann", "bob"]])
    assert.match(await errorOf(load(schema, wrap(jsonOf(equal)))), refusal)
  })

  it("is refused if the equal keys are far apart", async () => {
    const keys = ["Ann", ...Array.from({ length: 2000 }, (_, at) => `user-${at}`), "ann"]
    assert.match(await errorOf(load(lowered, jsonOf(keys))), refusal)
  })

  it("opens with a warning if it predates normalization", async () => {
    const { logged } = await load(lowered, jsonOf(equal), [], [])
    assert.match(logged.join(), /content of the snapshot was dropped: .*the same key/)
  })

  it("is refused after a step, and before a conversion of the whole state", async () => {
    const same = (state: unknown) => state
    for (
      const entry of [
        Migration.remove("gone"),
        Migration.convert(stateOf(lowered), stateOf(lowered), (state) => state),
        Replicated.migrateFrom(stateOf(lowered), same)
      ]
    ) assert.match(await errorOf(load(lowered, jsonOf(equal), [entry])), refusal)
  })

  it("fails a step that reads it with equal keys, unless the step leaves it in place", async () => {
    const replace = (path: string) => Migration.set(path, lowered, { row: { users: lowered } }, ({ users }) => users)
    const failure = /entry 1 of `migrations`, failed.*several stored keys of users decode to the same key/
    assert.match(await errorOf(load(lowered, jsonOf(equal), [replace("users")])), failure)
    const rows = Schema.Array(Struct({ users: lowered }))
    assert.match(await errorOf(load(rows, [{ users: jsonOf(equal) }], [replace("users.users")])), failure)
    const copy = Migration.set("other", Schema.Array(Int), { row: { users: lowered } }, () => [1])
    assert.deepStrictEqual((await load(former, jsonOf(equal), [copy])).logged, [])
  })

  it.effect("is reported by a rehearsal", () =>
    Effect.gen(function*() {
      const [old, next] = [service(stateOf(former), null), service(stateOf(lowered), null)]
      const reportOn = (keys: Keys) => rehearse(old, next, [enable()], { users: jsonOf(keys), other: [] })
      assert.deepStrictEqual(found(yield* reportOn(distinct)), [])
      assert.match(JSON.stringify((yield* reportOn(equal)).problems), /RestoreFails.*decode to the same key/)
    }))
})

it("refuses a former array of pairs with a repeated key, and numeric keys that are spelled differently", async () => {
  const inRow = (map: Codec, json: unknown) => errorOf(load(Schema.Array(Struct({ map })), [{ map: json }]))
  assert.match(await inRow(Schema.HashMap(Schema.String, Int), pairsOf(["a", "a"])), refusal)
  assert.match(await inRow(Schema.HashMap(Struct({ n: Int }), Int), [[{ n: 1 }, 1], [{ n: 1 }, 2]]), refusal)
  assert.match(await inRow(Schema.Record(Schema.Number, Int), { "7": 1, "007": 2 }), refusal)
})

it.effect("names the service whose keys merge, which need not be the first of its node", () =>
  Effect.gen(function*() {
    const snapshots = StateMigrations.make({
      id: "app/Users",
      codecs: Codecs.make({ state: Schema.Record(Lower, Int), commands: {} })
    }, [])
    const cause = yield* restoreFrom("app/First", snapshots, Stream.make(Text.encode(`{"Ann":1,"ann":2}`)), "checked")
      .pipe(
        Effect.provideService(SnapshotCapabilities, () => [capability]),
        Effect.sandbox,
        Effect.flip
      )
    assert.match(Object(Cause.squash(cause)).detail, /^app\/Users: .*several stored keys of the state/)
  }))

it("refuses a merge beside a value that fails a check", async () => {
  const rows = Schema.Array(Struct({ n: Int, map: Schema.HashMap(Lower, Int) }))
  assert.match(await errorOf(load(rows, [{ n: 1.5, map: pairsOf(equal) }])), refusal)
})

it("accepts equal members of a set, and repeated pairs that stay an array", async () => {
  const map = Schema.HashMap(Lower, Int)
  await load(Schema.HashSet(Lower), equal)
  await load(Schema.Array(Schema.HashSet(map)), [[pairsOf(["A"]), pairsOf(["a"])]])
  await load(Schema.Union([Schema.Array(Schema.Tuple([Schema.String, Int])), map]), pairsOf(["a", "a"]))
})

it("accepts a step that merges the entries itself", async () => {
  const Users = Schema.Record(Lower, Int)
  const merge = Migration.set("users", Users, { row: { users: Schema.Record(Schema.String, Int) } }, ({ users }) => {
    const sums: Record<string, number> = {}
    for (const [key, credit] of Object.entries(users)) sums[key.toLowerCase()] = (sums[key.toLowerCase()] ?? 0) + credit
    return sums
  })
  assert.deepStrictEqual((await load(Users, { Ann: 1, ann: 2 }, [merge])).json, { users: { ann: 3 }, other: [] })
})
