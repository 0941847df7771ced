import { assert, describe, it } from "@effect/vitest"
import { BigDecimal, Chunk, DateTime, Duration, HashMap, HashSet, Option, Redacted, Result, Schema } from "effect"
import { SortedMap, Table } from "effect-raft"
import { SeededRandom } from "../../../../../../test/fixtures/SeededRandom.ts"
import * as Seeds from "../../../../../../test/fixtures/Seeds.ts"
import { delta, version } from "../../../../src/internal/state/delta/stateDelta.ts"

class Row extends Schema.Class<Row>("Row")({ n: Schema.Int, note: Schema.optionalKey(Schema.String) }) {}

const samples: Record<string, unknown> = {
  integer: 7,
  fraction: 0.1,
  nan: Number.NaN,
  bigint: 7n,
  true: true,
  false: false,
  undefined,
  string: "tea ☕",
  longString: "0123456789".repeat(300),
  struct: { a: 1, b: { c: "x" } },
  emptyString: "",
  emptyStruct: {},
  row: new Row({ n: 1 }),
  array: [1, [2, 3]],
  emptyArray: [],
  sortedMap: SortedMap.fromIterable([[["a", 1], 2]]),
  hashMap: HashMap.make(["a", 1]),
  hashSet: HashSet.make("a"),
  map: new Map([["a", 1]]),
  set: new Set(["a"]),
  option: Option.some(1),
  result: Result.fail(1),
  chunk: Chunk.make(1, 2),
  redacted: Redacted.make("a"),
  date: new Date(1_700_000_000_000),
  utc: DateTime.makeUnsafe(1),
  zoned: DateTime.makeZonedUnsafe(1, { timeZone: "Europe/Rome" }),
  duration: Duration.seconds(90),
  decimal: BigDecimal.fromStringUnsafe("1.25"),
  bytes: Uint8Array.of(1, 2),
  error: new RangeError("a"),
  url: new URL("https://example.com/a")
}

it("tells the instances of an unknown class apart by their toJSON, and ignores their caches", () => {
  const prototype = {
    toJSON(this: { cents: number }) {
      return { cents: this.cents }
    }
  }
  const money = (fields: object) => Object.assign(Object.create(prototype), fields)
  assert.notStrictEqual(delta(money({ cents: 20 }), money({ cents: 25 })), 0)
  assert.strictEqual(delta(money({ cents: 20 }), money({ cents: 20, text: "0.20" })), 0)
})

it("keeps the results of its version, because receipts store them", () => {
  const sums = Object.fromEntries(Object.entries(samples).map(([name, value]) => [name, delta(null, value)]))
  assert.lengthOf(new Set(Object.values(sums)), Object.keys(samples).length)
  assert.deepStrictEqual<unknown>(
    { version, ...sums },
    {
      version: 1,
      integer: -519986068,
      fraction: 573802981,
      nan: -579332361,
      bigint: -831536700,
      true: -882240781,
      false: -1030685571,
      undefined: -408956164,
      string: 1880474335,
      longString: 744500665,
      struct: 775795891,
      emptyString: -985484605,
      emptyStruct: -366485723,
      row: 1854256884,
      array: 2136101613,
      emptyArray: 1795728480,
      sortedMap: 1234220857,
      hashMap: -2015576508,
      hashSet: -835821740,
      map: 815764508,
      set: -2069789489,
      option: -1987765746,
      result: 1065813604,
      chunk: -490563330,
      redacted: -102615206,
      date: 152059006,
      utc: -610057967,
      zoned: -2014212576,
      duration: 1092626116,
      decimal: -1139893208,
      bytes: -409346042,
      error: 1182319741,
      url: 73717341
    }
  )
})

it.each<readonly [string, unknown, unknown]>([
  ["swapped elements", [1, 2, 2, 1], [2, 1, 1, 2]],
  ["a moved flag", [0, 0, 1, 0, 0, 0], [0, 0, 0, 1, 0, 0]],
  ["a transposed matrix", [[1, 2], [3, 4]], [[1, 3], [2, 4]]],
  ["swapped fields", { a: 1, b: 2 }, { a: 2, b: 1 }],
  ["swapped values", new Map([[1, 2], [2, 1]]), new Map([[1, 1], [2, 2]])],
  ["swapped blocks", "a".repeat(1024) + "b".repeat(1024), "b".repeat(1024) + "a".repeat(1024)],
  ["an absent field", {}, { a: undefined }],
  ["a trailing zero", "a", "a\0"]
])("tells apart %s", (_, one, other) => assert.notStrictEqual(delta(one, other), 0))

it("ignores the caches in an instance", () => {
  assert.strictEqual(delta(new Row({ n: 1 }), Object.assign(new Row({ n: 1 }), { cache: 2 })), 0)
  assert.strictEqual(delta([], [new Row({ n: 1 })]), delta([], [Object.assign(new Row({ n: 1 }), { cache: 2 })]))
})

it("reads no row that a shifted array keeps", () => {
  let reads = 0
  const row = (n: number) => Object.defineProperty({}, "n", { enumerable: true, get: () => (reads++, n) })
  let rows = Array.from({ length: 500 }, (_, n) => row(n))
  for (let step = 0; step < 20; step++) {
    if (step === 1) reads = 0
    const next = [...rows.toSpliced(10 * step, 1), row(-step)]
    // A trial computes the change twice before the command runs.
    for (let run = 0; run < 3; run++) delta(rows, run === 2 ? next : [...next])
    rows = next
  }
  assert.strictEqual(reads, 3 * 19)
})

it("forgets the checksums of rows that were changed in place before they were frozen", () => {
  const first = Array.from({ length: 50 }, (_, n) => ({ n }))
  const rows = first.slice(1)
  delta(first, rows)
  rows[20]!.n = -1
  Object.freeze(rows)
  assert.strictEqual(delta(rows, rows.slice(1)), delta(structuredClone(rows), structuredClone(rows.slice(1))))
})

type Entries = ReadonlyArray<readonly [key: number, value: number]>

/** `build` shares nothing with other values. `set` and `remove` share whatever they can. */
interface Kind<A> {
  readonly build: (entries: Entries) => A
  set(self: A, key: number, value: number, keys: ReadonlyArray<number>): A
  remove(self: A, key: number, keys: ReadonlyArray<number>): A
}

const kind = <A>(definition: Kind<A>): Kind<unknown> => definition
const row = (n: number) => n % 3 === 0 ? new Row({ n }) : new Row({ n, note: String(n) })
const rowsOf = (entries: Entries) => entries.map(([key, value]) => [key, row(value)] as const)
const positionOf = (keys: ReadonlyArray<number>, key: number) => keys.filter((each) => each < key).length

/** A list in the order of the keys, so that an insertion or a removal shifts it. */
const listOf = <A>(make: (value: number) => A): Kind<ReadonlyArray<A>> => ({
  build: (entries) => entries.map(([, value]) => make(value)),
  set: (self, key, value, keys) =>
    Object.freeze(self.toSpliced(positionOf(keys, key), Number(keys.includes(key)), make(value))),
  remove: (self, key, keys) => Object.freeze(self.toSpliced(positionOf(keys, key), 1))
})

const wrapped = <A, B>(inner: Kind<A>, wrap: (inner: A) => B, unwrap: (outer: B) => A): Kind<B> => ({
  build: (entries) => wrap(inner.build(entries)),
  set: (self, ...change) => wrap(inner.set(unwrap(self), ...change)),
  remove: (self, ...change) => wrap(inner.remove(unwrap(self), ...change))
})

const Rows = Table.schema(Schema.Int, Row, { indexes: { byN: ({ n }) => [n] } })
const member = (key: number, value: number) => ({ key, value })

const kinds: Record<string, Kind<unknown>> = {
  "an array of rows": kind(listOf(row)),
  "an array of repeated numbers": kind(listOf((value) => value % 7)),
  "an array of strings": kind(listOf((value) => `${value % 500}`)),
  "an array of arrays": kind(listOf((value) => [value, { value }])),
  "a Chunk in an Option": kind(wrapped(
    listOf(row),
    (rows) => Option.some(Chunk.fromIterable(rows)),
    (chunk) => [...Option.getOrThrow(chunk)]
  )),
  "a long string": kind(wrapped(
    listOf((value) => String(value).padStart(8)),
    (words) => words.join(""),
    (text) => text.match(/.{8}/g) ?? []
  )),
  "a record": kind<Record<string, Row>>({
    build: (entries) => Object.fromEntries(rowsOf(entries).map(([key, value]) => [`k${key}`, value])),
    set: (self, key, value) => ({ ...self, [`k${key}`]: row(value) }),
    remove: ({ ...self }, key) => (delete self[`k${key}`], self)
  }),
  "a SortedMap with tuple keys": kind<SortedMap.SortedMap<readonly [string, number], Row>>({
    build: (entries) => SortedMap.fromIterable(rowsOf(entries).map(([key, value]) => [["k", key], value])),
    set: (self, key, value) => SortedMap.set(self, ["k", key], row(value)),
    remove: (self, key) => SortedMap.remove(self, ["k", key])
  }),
  "a Table": kind<typeof Rows.Type>({
    build: (entries) => rowsOf(entries).reduce((table, entry) => Table.set(table, ...entry), Table.empty(Rows)),
    set: (self, key, value) => Table.set(self, key, row(value)),
    remove: (self, key) => Table.remove(self, key)
  }),
  "a HashMap": kind<HashMap.HashMap<number, Row>>({
    build: (entries) => HashMap.fromIterable(rowsOf(entries)),
    set: (self, key, value) => HashMap.set(self, key, row(value)),
    remove: (self, key) => HashMap.remove(self, key)
  }),
  "a HashSet": kind<HashSet.HashSet<ReturnType<typeof member>>>({
    build: (entries) => HashSet.fromIterable(entries.map((entry) => member(...entry))),
    set: (self, key, value) =>
      HashSet.add(
        [...self].filter((each) => each.key === key).reduce((set, old) => HashSet.remove(set, old), self),
        member(key, value)
      ),
    remove: (self, key) => HashSet.remove(self, [...self].find((each) => each.key === key)!)
  }),
  "a Map": kind<ReadonlyMap<number, Row>>({
    build: (entries) => new Map(rowsOf(entries)),
    set: (self, key, value) => new Map(self).set(key, row(value)),
    remove: (self, key) => new Map([...self].filter(([each]) => each !== key))
  }),
  "a Set": kind<ReadonlySet<ReturnType<typeof member>>>({
    build: (entries) => new Set(entries.map((entry) => member(...entry))),
    set: (self, key, value) => new Set([...self].filter((each) => each.key !== key)).add(member(key, value)),
    remove: (self, key) => new Set([...self].filter((each) => each.key !== key))
  })
}

describe.each(Object.entries(kinds))("the delta of %s", (name, { build, remove, set }) => {
  it.each(Seeds.several(3, 100))("depends only on the two contents, with seed %i", (seed) => {
    const random = new SeededRandom(seed)
    // A tree needs over a thousand entries for three levels.
    for (const size of [4, /Table|Sorted/.test(name) ? 1200 : 200]) {
      const model = new Map(Array.from({ length: size }, (_, at) => [2 * at, at]))
      const sorted = () => [...model].sort(([one], [other]) => one - other)
      let [live, copy] = [build(sorted()), build(sorted())]
      for (let step = 0; step < 12; step++) {
        let next = live
        // Changes to neighbouring keys split and merge the nodes of a tree.
        const [start, removes] = [random.between(0, 2 * size), random.between(0, 3)]
        const count = random.pick([1, 1, 2, 5, 60])
        for (let key = start; key < start + count; key++) {
          const [keys, value] = [[...model.keys()], random.between(0, 100_000)]
          const isRemoved = model.has(key) && random.between(0, 2) < removes
          if (!isRemoved && removes === 2) continue
          next = isRemoved ? remove(next, key, keys) : set(next, key, value, keys)
          if (isRemoved) model.delete(key)
          else model.set(key, value)
        }
        const rebuilt = build(sorted())
        const change = delta({ live }, { live: next })
        assert.strictEqual(change, delta({ live: copy }, { live: rebuilt }))
        assert.strictEqual(change, delta(null, { live: rebuilt }) - delta(null, { live: copy }) | 0)
        assert.strictEqual(delta({ live: next }, { live: build(sorted()) }), 0)
        live = next
        copy = rebuilt
      }
    }
  })
})

it("moving the elements of a short array visits their content only once", () => {
  let reads = 0
  const elementOf = (id: number) => ({
    get rows() {
      return reads++, id
    }
  })
  let before = Object.freeze([0, 1, 2, 3].map(elementOf))
  const moves = [[1, 2, 3, 0], [1, 0, 2, 3], [3, 0, 1, 2], [1, 2, 3]]
  for (const move of moves) {
    const after = Object.freeze(move.map((index) => before[index]!))
    const change = delta(before, after)
    assert.strictEqual(reads, 4)
    assert.strictEqual(change, delta(structuredClone(before), structuredClone(after)))
    ;[before, reads] = [after, 4]
  }
})
