import { assert, describe, expectTypeOf, it } from "@effect/vitest"
import { Effect, Equal, Hash, HashMap, Option, Result, Schema } from "effect"
import { SortedMap, Table } from "effect-raft"
import { SeededRandom } from "../../../test/fixtures/SeededRandom.ts"
import * as Seeds from "../../../test/fixtures/Seeds.ts"
import { machineOf } from "./fixtures/DeclaredStates.ts"

const Row = Schema.Struct({ tenant: Schema.String, hash: Schema.Int, until: Schema.NullOr(Schema.Int) })
type Row = typeof Row.Type

const Keys = Table.schema(Schema.Int, Row, {
  indexes: {
    byHash: ({ hash }) => [hash],
    byTenant: ({ hash, tenant }) => [tenant, hash % 7],
    byExpiry: ({ until }) => until === null ? undefined : [until]
  },
  unique: ["byHash"]
})
type Keys = typeof Keys.Type

const Tags = Table.schema(Schema.String, Schema.Int, { indexes: { byValue: (value) => [value] } })
const tags = Table.fromIterable(Tags, [["c", 1], ["a", 9], ["b", 2], ["a", 2]])

type Model = ReadonlyArray<[number, Row]>

const timed = (model: Model) =>
  model.filter(([, { until }]) => until !== null).toSorted(([a, one], [b, other]) => one.until! - other.until! || a - b)

const assertMatches = (table: Keys, model: Model, random: SeededRandom) => {
  assert.deepStrictEqual([...table], model.toSorted(([a], [b]) => a - b))
  assert.deepStrictEqual([...Table.range(table, "byExpiry")], timed(model))
  assert.strictEqual(Table.due(table, "byExpiry"), timed(model)[0]?.[1].until ?? Infinity)
  const [tenant, from, to] = ["a".repeat(random.between(1, 3)), random.between(0, 3), random.between(3, 8)]
  const expected = model.filter(([, row]) => row.tenant === tenant && from <= row.hash % 7 && row.hash % 7 < to)
    .toSorted(([a, one], [b, other]) => one.hash % 7 - other.hash % 7 || a - b)
  for (const isBackwards of [false, true]) {
    const options = {
      prefix: [tenant],
      from: [tenant, from],
      to: [tenant, to],
      isBackwards,
      limit: random.between(1, 30)
    } as const
    const pages = [Table.page(table, "byTenant", options)]
    for (const { next } of pages) {
      if (next !== null) pages.push(Table.page(table, "byTenant", { ...options, cursor: next }))
    }
    assert.deepStrictEqual(pages.flatMap(({ entries }) => entries), isBackwards ? expected.toReversed() : expected)
    assert.lengthOf(pages, Math.max(1, Math.ceil(expected.length / options.limit)))
  }
}

it.effect.each(Seeds.several(2, 20))(
  "a table behaves like an array across restores: seed %i",
  (seed) =>
    Effect.gen(function*() {
      const [random, machine] = [new SeededRandom(seed), yield* machineOf(Keys, Table.empty(Keys))]
      let model: Model = []
      for (let step = 1; step <= 3000; step++) {
        const [id, roll] = [random.between(0, 1500), random.between(0, 1000)]
        const others = model.filter(([key]) => key !== id)
        if (roll < 800) {
          const until = roll % 4 === 0 ? null : step + random.between(0, 1500)
          const row = { tenant: "a".repeat(random.between(1, 3)), hash: random.between(0, 5000), until }
          const key = others.find(([, { hash }]) => hash === row.hash)?.[0]
          const result = Table.trySet(yield* machine.current, id, row)
          assert.deepStrictEqual(
            Result.getOrUndefined(Result.flip(result)),
            key === undefined ? key : { index: "byHash", key }
          )
          yield* machine.run((table) => Result.getOrElse(result, () => table))
          if (key === undefined) model = [...others, [id, row]]
        } else if (roll < 985) {
          yield* machine.run(Table.remove(id))
          model = others
        } else if (roll < 995) {
          const options = { now: step, limit: roll % 2 === 0 ? 5 : undefined }
          const expired = timed(model).filter(([, { until }]) => until! <= step).slice(0, options.limit)
          assert.deepStrictEqual(Table.expired(yield* machine.current, "byExpiry", options), expired)
          yield* machine.run(Table.expire("byExpiry", options))
          model = model.filter((entry) => !expired.includes(entry))
        } else yield* machine.restore(yield* machine.snapshot)
        if (roll >= 985 || step % 500 === 0) assertMatches(yield* machine.current, model, random)
      }
    })
)

describe("a snapshot", () => {
  const rows = Array.from({ length: 5000 }, (_, n): [string, number] => [`k${n}`, n * 7919 % 1000])
  const sorted = rows.toSorted(([a, one], [b, other]) => one - other || (a < b ? -1 : 1))

  it.effect("has the bytes and the hash of a `SortedMap`, and passes through a `HashMap`", () =>
    Effect.gen(function*() {
      const table = yield* machineOf(Tags, Table.fromIterable(Tags, rows))
      const map = yield* machineOf(SortedMap.schema(Schema.String, Schema.Int), SortedMap.fromIterable(rows))
      const hashed = yield* machineOf(Schema.HashMap(Schema.String, Schema.Int), HashMap.empty())
      yield* hashed.restore(yield* table.snapshot)
      yield* table.restore(yield* hashed.snapshot)
      assert.deepStrictEqual([yield* table.snapshot, table.hash()], [yield* map.snapshot, map.hash()])
      assert.deepStrictEqual([...Table.range(yield* table.current, "byValue")], sorted)
    }))

  it.effect("restores a table that is nested in a class, an option or a transformation", () =>
    Effect.gen(function*() {
      class Box extends Schema.Class<Box>("Box")({ tags: Tags }) {}
      const state = Schema.Struct({
        box: Box,
        some: Schema.Option(Tags),
        text: Schema.fromJsonString(Schema.toCodecJson(Tags))
      })
      const machine = yield* machineOf(state, { box: new Box({ tags }), some: Option.some(tags), text: tags })
      yield* machine.restore(yield* machine.snapshot)
      const { box, some, text } = yield* machine.current
      for (const table of [box.tags, Option.getOrThrow(some), text]) assert.strictEqual(Table.due(table, "byValue"), 1)
    }))
})

describe("an index function that throws", () => {
  const Strict = Table.schema(Schema.String, Schema.Int, { indexes: { byWidth: (value) => ["x".repeat(value - 2)] } })

  it.effect("is named when it refuses a snapshot", () =>
    Effect.gen(function*() {
      const before = yield* machineOf(Schema.Struct({ tags: Tags }), { tags })
      const after = yield* machineOf(Schema.Struct({ tags: Strict }), { tags: Table.empty(Strict) })
      const defect = yield* Effect.catchDefect(after.restore(yield* before.snapshot), Effect.succeed)
      assert.match(Object(defect).detail, /test\/Shop.*index byWidth threw.*No migration is needed/)
    }))

  it.effect("fails the command that stores the row, even in a new table", () =>
    Effect.gen(function*() {
      const machine = yield* machineOf(Strict, Table.empty(Strict))
      const replies = [
        yield* machine.run(Table.set("a", 1)),
        yield* machine.run(() => Table.fromIterable(Strict, tags))
      ]
      for (const reply of replies) assert.match(Object(reply).defect.message, /index byWidth threw/)
      assert.strictEqual(Table.size(yield* machine.current), 0)
    }))
})

it("rejects an index key that cannot be ordered, and an impure index", () => {
  let calls = 0
  const Odd = Table.schema(Schema.Int, Schema.Any, { indexes: { byRow: (row) => [row ?? calls++] } })
  assert.throws(() => Table.set(Table.empty(Odd), 1, new Map()), /index byRow must return an array of numbers/)
  assert.throws(() => Table.fromIterable(Odd, [[1, ["nested"]]]), /index byRow must return/)
  const table = Table.set(Table.empty(Odd), 1, null)
  Table.first(table, "byRow")
  assert.throws(() => Table.remove(table, 1), /index byRow has returned two keys/)
})

it.each([0, -1, 1.5, NaN])("rejects a limit of %d", (limit) => {
  assert.throws(() => Table.page(tags, "byValue", { limit }), /positive integer/)
  assert.throws(() => Table.expire(tags, "byValue", { now: 1, limit }), /positive integer/)
})

it("rejects a bound that does not repeat the prefix", () => {
  assert.throws(() => Table.first(tags, "byValue", { prefix: [1], to: [200] }), /must start with the prefix/)
  assert.throws(() => Table.page(tags, "byValue", { prefix: [2], from: [1], limit: 1 }), /must start with the prefix/)
})

it("changes a row to a literal", () => {
  const Tasks = Table.schema(Schema.Int, Schema.Struct({ status: Schema.Literals(["open", "done"]) }), {
    indexes: { open: ({ status }) => status === "open" ? [] : undefined }
  })
  const tasks = Table.fromIterable(Tasks, [[1, { status: "open" }], [2, { status: "open" }]])
  const changed = Table.modify(tasks, 1, (task) => ({ ...task, status: "done" }))
  assert.deepStrictEqual(Array.from(Table.range(changed, "open"), ([id]) => id), [2])
})

it("a page continues after a removed row, includes a new one, and stays in its range", () => {
  const { next: cursor } = Table.page(tags, "byValue", { limit: 1 })
  const changed = tags.pipe(Table.remove("c"), Table.set("d", 1))
  assert.deepStrictEqual(Table.page(changed, "byValue", { cursor, limit: 1 }).entries, [["d", 1]])
  assert.deepStrictEqual(Table.page(changed, "byValue", { prefix: [2], cursor, limit: 1 }).entries, [["a", 2]])
})

it("expires rows with compound primary keys, and all rows", () => {
  const Pairs = Table.schema(Schema.Tuple([Schema.String, Schema.String]), Schema.Int, {
    indexes: { at: (at) => [at] }
  })
  const pairs = Table.fromIterable(Pairs, [[["a,b", "c"], 1], [["a", "b,c"], 2]])
  assert.deepStrictEqual([...Table.range(Table.expire(pairs, "at", { now: 1 }), "at")], [[["a", "b,c"], 2]])
  assert.strictEqual(pairs.pipe(Table.expire("at", { now: 2 }), Table.due("at")), Infinity)
  assert.throws(() => Table.expire(pairs, "at", { now: NaN }), /now is NaN/)
})

it("lets rows that predate a unique index change, but takes no further duplicate", () => {
  const row = { tenant: "a", hash: 1, until: null }
  const keys = Table.fromIterable(Keys, [[1, row], [2, row]])
  assert.isTrue(Result.isSuccess(Table.tryModify(keys, 2, (old) => ({ ...old, until: 5 }))))
  assert.throws(() => Reflect.apply(Table.set, undefined, [keys, 3, row]), /unique index byHash/)
})

it("is a value with a schema, `Equal`, `pipe` and inferred keys", () => {
  const same = Table.empty(Tags).pipe(
    Table.set("a", 1),
    Table.set("b", 2),
    Table.set("c", 1),
    Table.modify("a", (n) => n + 1)
  )
  assert.isTrue(Equal.equals(same, tags) && Hash.hash(same) === Hash.hash(tags))
  assert.deepStrictEqual([tags, SortedMap.make(["a", 1])].map(Schema.is(Tags)), [true, false])
  assert.deepStrictEqual([tags.pipe(Table.get("b")), tags.pipe(Table.has("z"))], [Option.some(2), false])
  assert.deepStrictEqual(tags.pipe(Table.first("byValue", { from: [2] })), Option.some(["a", 2]))
  const nested = Table.page(Table.set(Table.remove(tags, "a"), "d", 2), "byValue", {
    prefix: [2],
    cursor: [2, "b"],
    limit: 1
  })
  assert.deepStrictEqual([nested.entries, Table.due(Table.remove(tags, "c"), "byValue")], [[["d", 2]], 2])
  expectTypeOf(tags.pipe(Table.page("byValue", { limit: 1 })).next).toEqualTypeOf<readonly [number, string] | null>()
})

const keysOf = <K>(entries: Iterable<readonly [K, unknown]>) => Array.from(entries, ([key]) => key)

it.effect("a table that a handler moves to another field gets the indexes of that field", () =>
  Effect.gen(function*() {
    const Reversed = Table.schema(Schema.String, Schema.Int, { indexes: { byValue: (value) => [-value] } })
    const machine = yield* machineOf(Schema.Struct({ up: Tags, down: Reversed }), {
      up: tags,
      down: Table.empty(Reversed)
    })
    assert.strictEqual(Table.due((yield* machine.current).up, "byValue"), 1)
    yield* machine.run(({ up }) => ({ up, down: up }))
    const { down, up } = yield* machine.current
    assert.deepStrictEqual(keysOf(Table.range(up, "byValue")), ["c", "a", "b"])
    assert.deepStrictEqual(keysOf(Table.range(down, "byValue")), ["a", "b", "c"])
  }))

it.effect("a restore builds the indexes, and a command then indexes only the row that it changes", () =>
  Effect.gen(function*() {
    const indexed = new Set<number>()
    const Watched = Table.schema(Schema.Int, Schema.Int, {
      indexes: { byValue: (value, key) => (indexed.add(key), [value]) }
    })
    const machine = yield* machineOf(
      Watched,
      Table.fromIterable(Watched, Array.from({ length: 200 }, (_, n) => [n, n]))
    )
    yield* machine.restore(yield* machine.snapshot)
    indexed.clear()
    yield* machine.run(Table.set(7, -1))
    assert.strictEqual(Table.due(yield* machine.current, "byValue"), -1)
    assert.deepStrictEqual([...indexed], [7])
  }))

it.effect("an index has the row as it is stored, after its schema has normalized it", () =>
  Effect.gen(function*() {
    const Sizes = Table.schema(Schema.Int, Schema.Struct({ name: Schema.String }), {
      indexes: { byFields: (row) => [Object.keys(row).length] }
    })
    const [machine, row] = [yield* machineOf(Sizes, Table.empty(Sizes)), { name: "a", undeclared: true }]
    yield* machine.run(Table.set(1, row))
    assert.deepStrictEqual([...Table.range(yield* machine.current, "byFields", { prefix: [1] })], [[1, { name: "a" }]])
  }))

it("the last row of a repeated key wins, however far apart the rows are", () => {
  const shuffled = Array.from({ length: 9000 }, (_, n): [string, number] => [`k${n * 7919 % 2500}`, n])
  for (const rows of [shuffled, shuffled.toSorted(([a], [b]) => Number(a > b) - Number(a < b))]) {
    assert.deepStrictEqual(
      [...Table.fromIterable(Tags, rows)],
      [...new Map(rows)].toSorted(([a], [b]) => a < b ? -1 : 1)
    )
  }
})

it.each([0, 1, 4, 5, 50, 99, 100])(
  "expiring %i of 100 rows updates each index, and leaves the old table whole",
  (now) => {
    const rows = Array.from(
      { length: 100 },
      (_, n): [number, Row] => [n, { tenant: "a", hash: n, until: 1 + n * 37 % 100 }]
    )
    const [before, kept] = [Table.fromIterable(Keys, rows), rows.filter(([, { until }]) => until! > now)]
    const after = Table.expire(before, "byExpiry", { now })
    assert.deepStrictEqual([...Table.range(after, "byHash")], kept)
    assertMatches(after, kept, new SeededRandom(now))
    assertMatches(before, rows, new SeededRandom(now))
  }
)

it("expires no row whose primary key only prints like an expired one", () => {
  const Part = Schema.Union([Schema.String, Schema.Int, Schema.BigInt])
  const Mixed = Table.schema(Schema.Array(Part), Schema.Int, { indexes: { at: (at) => [at] } })
  const table = Table.fromIterable(Mixed, [[[1], 1], [["1"], 2], [[1n], 3], [["number 1"], 4]])
  assert.deepStrictEqual(keysOf(Table.range(Table.expire(table, "at", { now: 1 }), "at")), [["1"], [1n], ["number 1"]])
})

it("a backward page stays in its range although its cursor lies beyond it", () => {
  const { entries } = Table.page(tags, "byValue", { to: [2], cursor: [2, "b"], isBackwards: true, limit: 5 })
  assert.deepStrictEqual(entries, [["c", 1]])
})

it("modifying a missing row changes nothing", () => {
  assert.deepStrictEqual([...Table.modify(tags, "z", () => 1)], [...tags])
})

describe("several unique indexes", () => {
  const User = Schema.Struct({ mail: Schema.NullOr(Schema.String), path: Schema.NonEmptyArray(Schema.String) })
  const Users = Table.schema(Schema.Int, User, {
    indexes: { all: () => [], byMail: ({ mail }) => mail === null ? undefined : [mail], byPath: ({ path }) => path },
    unique: ["byMail", "byPath"]
  })
  const users = Table.fromIterable(Users, [
    [0, { mail: "a", path: ["x", "y"] }],
    [1, { mail: null, path: ["z"] }],
    [2, { mail: "b", path: ["w"] }]
  ])

  it.each<[string, typeof User.Type, unknown]>([
    ["reject a taken key in the first", { mail: "a", path: ["w"] }, { index: "byMail", key: 0 }],
    ["check the second if the row keeps its first key", { mail: "b", path: ["z"] }, { index: "byPath", key: 1 }],
    ["check the second if the first omits the row", { mail: null, path: ["x", "y"] }, { index: "byPath", key: 0 }],
    ["accept a second omitted row", { mail: null, path: ["w"] }, undefined],
    ["accept the start of a taken key", { mail: "", path: ["x"] }, undefined],
    ["accept a key that differs only in its last part", { mail: "b", path: ["x", "z"] }, undefined]
  ])("%s", (_, row, conflict) => {
    for (const result of [Table.trySet(users, 2, row), Table.tryModify(users, 2, () => row)]) {
      assert.deepStrictEqual(Result.getOrUndefined(Result.flip(result)), conflict)
    }
  })
})

it("the functions of `SortedMap` update the indexes of a table", () => {
  assert.strictEqual(Table.due(tags, "byValue"), 1)
  const changed = SortedMap.set(SortedMap.remove(tags, "c"), "d", 0)
  assert(Schema.is(Tags)(changed))
  assert.deepStrictEqual(keysOf(Table.range(changed, "byValue")), ["d", "a", "b"])
})

it("writes to one version find their own rows, even if an array is reused as the key", () => {
  const Lists = Table.schema(Schema.Array(Schema.Int), Schema.Int, { indexes: { at: (at) => [at] } })
  const [lists, key] = [Table.fromIterable(Lists, [[[1], 1], [[2], 2]]), [1]]
  assert.deepStrictEqual([Table.due(lists, "at"), Table.due(Table.remove(lists, key), "at")], [1, 2])
  key[0] = 2
  assert.deepStrictEqual([...Table.range(Table.modify(lists, key, (at) => -at), "at")], [[[2], -2], [[1], 1]])
  const nested = Table.modify(tags, "a", () => Table.due(Table.set(tags, "c", 0), "byValue"))
  assert.deepStrictEqual([...Table.range(nested, "byValue")], [["a", 0], ["c", 1], ["b", 2]])
})
