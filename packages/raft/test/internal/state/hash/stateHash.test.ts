import { assert, describe, it } from "@effect/vitest"
import { DateTime, Duration, HashMap, HashSet, Option, Result, Schema } from "effect"
import * as StateHash from "../../../../src/internal/state/hash/stateHash.ts"
import * as SortedMap from "../../../../src/SortedMap.ts"

type Sample = readonly [what: string, hash: string, schema: Schema.Top, state: unknown]

const User = Schema.Struct({ name: Schema.String, credits: Schema.Int, seen: Schema.optionalKey(Schema.Date) })
const Users = Schema.HashMap(Schema.String, User)
class Point extends Schema.Class<Point>("Point")({ x: Schema.Finite, tags: Schema.HashSet(Schema.String) }) {}
const Event = Schema.Union([
  Schema.TaggedStruct("Joined", { user: User }),
  Schema.TaggedStruct("Left", {}),
  Schema.Null
])

const userOf = (n: number) => ({ name: `Name ${n}`, credits: n, ...n % 100 === 0 && { seen: new Date(n) } })
const entries = Array.from({ length: 4000 }, (_, n) => [`user-${n}`, userOf(n)] as const)
const users = HashMap.fromIterable(entries)
const point = new Point({ x: 1.5, tags: HashSet.make("a", "b") })
const long = "x".repeat(20_000)

const small: ReadonlyArray<Sample> = [
  ["a number", "e8bda74183d614eb", Schema.Int, 7],
  ["numbers", "655b2ed9916fc84c", Schema.Unknown, [0, -0, -1, 0.1, 2 ** 53, Number.NaN, -Infinity]],
  ["other primitives", "5017664aee7dbcda", Schema.Unknown, [
    "",
    "é😀\ud800",
    true,
    false,
    null,
    undefined,
    5n,
    Symbol.for("s")
  ]],
  ["empty collections", "b270f38c5e153f49", Schema.Unknown, [
    [],
    {},
    new Map(),
    new Set(),
    HashMap.empty(),
    SortedMap.empty()
  ]],
  ["a struct", "dfa471b4043da025", User, userOf(0)],
  ["reordered and undeclared fields", "e203ed8ebc557b01", User, { credits: 1, other: [{}], name: "a" }],
  ["a record with special keys", "86d22c6419efa366", Schema.Record(Schema.String, Schema.Int), {
    b: 1,
    2: 2,
    ["__proto__"]: 3
  }],
  ["a tuple", "15f2593e52144f17", Schema.Tuple([Schema.Date, Schema.Duration]), [new Date(5), Duration.seconds(1)]],
  ["a class", "810e007de95cfa50", Point, point],
  ["options", "64f96e6cd9094a8c", Schema.Array(Schema.Option(User)), [Option.none(), Option.some(userOf(0))]],
  ["a union", "a46aa7d9547f140f", Schema.Array(Event), [{ _tag: "Joined", user: userOf(0) }, { _tag: "Left" }, null]],
  ["values of the wrong type", "676eb7d813d65ec6", Schema.Tuple([Users, Schema.Array(User), Schema.Date]), [
    { a: 1 },
    { b: 2 },
    [3]
  ]],
  ["instances without a schema", "86a5224e512cb318", Schema.Unknown, [
    point,
    Option.some(1),
    Result.fail("no"),
    new Date(1)
  ]],
  ["built-ins", "c0721f7e3970cad9", Schema.Unknown, [
    new Error("no", { cause: 1 }),
    /a/g,
    DateTime.makeZonedUnsafe(1, { timeZone: 0 })
  ]]
]

const large: ReadonlyArray<Sample> = [
  ["a HashMap", "15e5f7e47832ac3b", Users, users],
  ["a HashSet", "7cdbf99d2fa883c1", Schema.HashSet(User), HashSet.fromIterable(HashMap.values(users))],
  ["a SortedMap", "416bf9d21f4a8dc9", SortedMap.schema(Schema.String, User), SortedMap.fromIterable(entries)],
  ["a Map", "0e58c26051436d0d", Schema.ReadonlyMap(Schema.String, User), new Map(entries)],
  ["a Set", "e3c67ebbf5e1c221", Schema.ReadonlySet(User), new Set(entries.map(([, user]) => user))],
  ["an array", "0e58c26051436d0d", Schema.Array(Schema.Tuple([Schema.String, User])), entries],
  ["a record", "e4b314e5ff459124", Schema.Record(Schema.String, User), Object.fromEntries(entries)],
  [
    "nested maps",
    "34928336faac2189",
    Schema.HashMap(Schema.Int, Schema.Struct({ users: Users, last: User })),
    HashMap.fromIterable([1, 2].map((n) => [n, { users, last: userOf(n) }]))
  ],
  ["a suspended schema", "87e6d8c985b22335", Schema.suspend(() => Users), users],
  ["bytes", "a7431144e2f450eb", Schema.Unknown, Uint8Array.from({ length: 40_000 }, (_, n) => n)],
  ["long strings", "ffd6e59eb38a6bc9", Schema.Unknown, [
    long,
    { [long]: long, last: long },
    HashSet.make(long),
    new Set([long])
  ]]
]

describe("the state hash", () => {
  // Release 0.7.0 computed these hashes. A member with other values would be quarantined during an upgrade.
  it.each([...small, ...large])("has its released value for %s", (_, hash, { ast }, state) => {
    assert.strictEqual(Buffer.concat([...StateHash.make(ast)(state)]).toString("hex"), hash)
  })

  it.each(large)("lets other fibers run within %s", (_, __, { ast }, state) => {
    assert.isAbove([...StateHash.make(ast)(state)].length, 5)
  })
})
