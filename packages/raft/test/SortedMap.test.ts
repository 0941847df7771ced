import { assert, describe, it } from "@effect/vitest"
import { Equal, Hash, Option, Schema } from "effect"
import * as SortedMap from "effect-raft/SortedMap"
import { SeededRandom } from "../../../test/fixtures/SeededRandom.ts"
import { newEntries } from "../src/internal/sortedMap/mapDiff.ts"

const byKey = ([one]: readonly [number, unknown], [other]: readonly [number, unknown]) => one - other

describe("a sorted map", () => {
  it("contains the entries that were set and not removed, in key order", () => {
    const random = new SeededRandom(11)
    const model = new Map<number, number>()
    let map = SortedMap.empty<number, number>()
    for (let iteration = 0; iteration < 8000; iteration++) {
      // The map grows in the first half of the run, and shrinks in the second half.
      const key = random.between(0, 1200)
      if (random.between(0, 10) < (iteration < 4000 ? 8 : 2)) {
        map = SortedMap.set(map, key, iteration)
        model.set(key, iteration)
      } else {
        map = SortedMap.remove(map, key)
        model.delete(key)
      }
      if (iteration % 500 !== 0) continue
      const sorted = [...model].sort(byKey)
      assert.deepStrictEqual([...map], sorted)
      assert.strictEqual(map.size, sorted.length)
      assert.deepStrictEqual(SortedMap.first(map), Option.fromUndefinedOr(sorted[0]))
      assert.deepStrictEqual(SortedMap.last(map), Option.fromUndefinedOr(sorted.at(-1)))
      const [from, to] = [random.between(0, 1200), random.between(0, 1200)]
      const within = sorted.filter(([each]) => each >= from && each < to)
      assert.deepStrictEqual([...SortedMap.range(map, { from, to })], within)
      assert.deepStrictEqual([...SortedMap.range(map, { from, to, isBackwards: true })], within.toReversed())
      assert.strictEqual(SortedMap.countBefore(map, from), sorted.filter(([each]) => each < from).length)
      assert.deepStrictEqual(SortedMap.get(map, from), Option.fromUndefinedOr(model.get(from)))
      assert.strictEqual(SortedMap.has(map, from), model.has(from))
    }
  })

  it("can be emptied from either end", () => {
    for (const end of [SortedMap.first, SortedMap.last]) {
      let map = SortedMap.fromIterable(Array.from({ length: 2000 }, (_, key) => [key, key] as const))
      let left = 2000
      for (let next = end(map); Option.isSome(next); next = end(map)) {
        map = SortedMap.remove(map, next.value[0])
        assert.strictEqual(map.size, --left)
      }
      assert.strictEqual(left, 0)
      assert.isTrue(SortedMap.isEmpty(map))
    }
  })

  it("sorts arrays by their elements, and strings by their code units", () => {
    const times = SortedMap.make([[2, "a"], 1], [[1, "b"], 2], [[1, "a"], 3], [[10, ""], 4])
    assert.deepStrictEqual([...times].map(([, value]) => value), [3, 2, 1, 4])
    assert.deepStrictEqual([...SortedMap.range(times, { from: [1, "b"], to: [10] })].map(([, value]) => value), [2, 1])
    const names = SortedMap.fromIterable(["ä", "b", "B", "10", "9", ""].map((name) => [name, 0] as const))
    assert.deepStrictEqual([...names].map(([name]) => name), ["", "10", "9", "B", "b", "ä"])
    const mixed = SortedMap.fromIterable<SortedMap.Key, number>([[Number.NaN, 0], ["", 1], [5, 2], [true, 3], [5n, 4]])
    assert.deepStrictEqual([...SortedMap.set(mixed, Number.NaN, 6)].map(([, value]) => value), [3, 2, 6, 4, 1])
  })

  it("equals another map with the same entries, however it was built", () => {
    const entries = Array.from({ length: 1000 }, (_, key) => [key, { key }] as const)
    const one = SortedMap.fromIterable(entries)
    const other = SortedMap.remove(SortedMap.fromIterable([...entries, [1000, { key: 0 }] as const].reverse()), 1000)
    assert.isTrue(Equal.equals(one, other))
    assert.strictEqual(Hash.hash(one), Hash.hash(other))
    assert.isFalse(Equal.equals(one, SortedMap.set(other, 5, { key: 6 })))
    assert.strictEqual(SortedMap.set(one, 5, Option.getOrThrow(SortedMap.get(one, 5))), one)
    assert.strictEqual(SortedMap.remove(one, -1), one)
  })

  it("has a schema, whose JSON is an array of pairs", () => {
    const schema = Schema.toCodecJson(
      SortedMap.schema(Schema.Tuple([Schema.Finite, Schema.String]), Schema.DateFromString)
    )
    const map = SortedMap.make<readonly [number, string], Date>([[2, "b"], new Date(5)], [[1, "a"], new Date(0)])
    const json = Schema.encodeSync(schema)(map)
    assert.deepStrictEqual(json, [[[1, "a"], "1970-01-01T00:00:00.000Z"], [[2, "b"], "1970-01-01T00:00:00.005Z"]])
    assert.isTrue(Equal.equals(Schema.decodeUnknownSync(schema)(json), map))
    assert.throws(() => Schema.decodeUnknownSync(schema)([[["a", 1], "1970-01-01T00:00:00.000Z"]]))
  })

  it("reports its new entries without visiting many others", () => {
    const random = new SeededRandom(5)
    let map = SortedMap.empty<number, number>()
    for (let iteration = 0; iteration < 2000; iteration++) {
      const changed = new Map<number, number>()
      let next = map
      for (let each = 0; each < random.pick([1, 1, 1, 2, 40]); each++) {
        const key = random.between(0, 1200)
        const isSet = random.between(0, 4) > 0
        next = isSet ? SortedMap.set(next, key, iteration) : SortedMap.remove(next, key)
        if (isSet) changed.set(key, iteration)
        else changed.delete(key)
      }
      const diff = newEntries(map.root, next.root)
      assert.deepStrictEqual(diff.map(([, after]) => after), [...changed].sort(byKey))
      for (const [before, [key]] of diff) {
        assert.deepStrictEqual(Option.fromUndefinedOr(before?.[1]), SortedMap.get(map, key))
      }
      map = next
    }
    assert.isAbove(map.size, 600)
  })
})

it("a prefix selects the strings or arrays that start with it", () => {
  const keys: ReadonlyArray<SortedMap.Key> = [
    "a",
    "ab",
    "a\uffff",
    "a\uffffz",
    "b",
    ["a"],
    ["a", 1],
    ["a", [2]],
    ["ab"]
  ]
  const map = SortedMap.fromIterable(keys.map((key, at) => [key, at]))
  const found = (range: SortedMap.Range) => Array.from(SortedMap.range(map, range), ([, at]) => at)
  assert.deepStrictEqual(found({ prefix: "" }), [0, 1, 2, 3, 4])
  assert.deepStrictEqual(found({ prefix: "a\uffff" }), [2, 3])
  assert.deepStrictEqual(found({ prefix: "a", from: "ab" }), [1, 2, 3])
  assert.throws(() => found({ prefix: ["a"], to: [2] }), /must start with the prefix/)
  assert.deepStrictEqual(found({ prefix: ["a"], isBackwards: true }), [7, 6, 5])
})

it("takes literal keys in a pipeline", () => {
  const map = SortedMap.make<string, number>(["b", 2])
  assert.deepStrictEqual([map.pipe(SortedMap.get("b")), map.pipe(SortedMap.has("a"))], [Option.some(2), false])
})
