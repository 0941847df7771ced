import { assert, describe, it } from "@effect/vitest"
import { Equal, Hash, HashMap, HashSet, Option } from "effect"
import { SeededRandom } from "../../../../../../test/fixtures/SeededRandom.ts"
import type { Kind } from "../../../../src/internal/schema/ast/shape.ts"
import { changesOf } from "../../../../src/internal/state/legacy/changes.ts"
import { byIteration, newLeaves } from "../../../../src/internal/state/normalize/collectionDiff.ts"

/** Keys that all have the same hash. */
class Key {
  readonly name: number
  constructor(name: number) {
    this.name = name
  }
  [Equal.symbol](that: unknown): boolean {
    return that instanceof Key && that.name === this.name
  }
  [Hash.symbol](): number {
    return 1
  }
}

const found = (kind: Kind, before: unknown, after: unknown) => [...changesOf(kind, before, after) ?? assert.fail()]

describe("the new elements of a collection", () => {
  it("include every entry that commands set in a hash map, and few others", () => {
    const random = new SeededRandom(7)
    let map = HashMap.empty<unknown, number>()
    let extra = 0
    for (let round = 0; round < 3000; round++) {
      const changed = new Map<unknown, number>()
      let next = map
      for (let each = 0; each < random.pick([1, 1, 1, 2, 40]); each++) {
        const key = random.happens() ? random.between(0, 2000) : `${random.between(0, 2000)}`
        if (random.between(0, 4) === 0) {
          next = HashMap.remove(next, key)
          changed.delete(key)
        } else {
          next = HashMap.set(next, key, round)
          changed.set(key, round)
        }
      }
      const changes = found("HashMap", map, next)
      const reported = new Map(changes.map(([, after]) => after as [unknown, number]))
      for (const [key, value] of changed) assert.strictEqual(reported.get(key), value, `${round}: ${String(key)}`)
      for (
        const [before, after] of changes as ReadonlyArray<
          readonly [readonly [unknown, unknown], readonly [unknown, unknown]]
        >
      ) {
        assert.deepStrictEqual(Option.fromUndefinedOr(before[1]), HashMap.get(map, after[0]))
      }
      extra += changes.length - changed.size
      map = next
    }
    assert.isAbove(HashMap.size(map), 1000)
    assert.isBelow(extra, 300)
  })

  it("are the same by the public API as by comparing trees, apart from unchanged entries", () => {
    const random = new SeededRandom(3)
    const keys = [Number.NaN, ...Array(200).keys(), ...[1, 2, 3].map((name) => new Key(name))]
    let map = HashMap.empty<unknown, number>()
    for (let round = 0; round < 1000; round++) {
      const before = map
      for (let each = random.pick([1, 1, 20]); each > 0; each--) {
        const key = random.pick(keys)
        map = random.happens() ? HashMap.remove(map, key) : HashMap.set(map, key, random.between(0, 3))
      }
      const oldOf = (key: unknown) => Option.getOrUndefined(HashMap.get(before, key))
      const changed = newLeaves(before, map).filter(({ key, value }) => oldOf(key) !== value)

      assert.sameDeepMembers(
        byIteration(before, map).map(({ key, replaced, value }) => [key, replaced?.value, value]),
        changed.map(({ key, value }) => [key, oldOf(key), value])
      )
    }
  })

  it("are found in large changes and in new maps", () => {
    const many = HashMap.fromIterable(Array.from({ length: 20_000 }, (_, index) => [index, index] as const))

    assert.strictEqual(found("HashMap", undefined, many).length, 20_000)
    assert.strictEqual(found("HashMap", many, HashMap.map(many, (each) => each + 1)).length, 20_000)
    assert.strictEqual(found("HashMap", HashMap.filter(many, (each) => each % 2 === 0), many).length >= 10_000, true)
    assert.deepStrictEqual(found("HashMap", many, HashMap.remove(many, 7)), [])
  })

  it("are found among keys with the same hash", () => {
    const few = HashMap.fromIterable([1, 2].map((name) => [new Key(name), "old"]))
    const reported = found("HashMap", few, HashMap.set(few, new Key(3), "new"))
    assert.deepInclude(reported, [[new Key(3), undefined], [new Key(3), "new"]])
  })

  it("are found in every other kind of collection", () => {
    const key = new Key(1)
    const set = HashSet.make<Array<unknown>>("a", key)
    assert.deepStrictEqual(found("HashSet", set, HashSet.add(set, "b")), [[undefined, "b"]])
    assert.deepStrictEqual(found("ReadonlySet", new Set([1]), new Set([1, 2])), [[undefined, 2]])
    assert.deepStrictEqual(found("ReadonlyMap", new Map([[1, 1], [2, 2]]), new Map([[1, 1], [2, 3]])), [[
      [2, 2],
      [2, 3]
    ]])
    assert.deepStrictEqual(found("ReadonlyMap", new Map(), new Map([[1, undefined]])), [[
      [1, undefined],
      [1, undefined]
    ]])
    assert.deepStrictEqual(found("Array", [1, 2, 3, 4], [1, 9, 8, 3, 4]), [[2, 9], [3, 8]])
    assert.deepStrictEqual(found("Array", [1, 1], [1, 1, 1]), [[undefined, 1]])
    assert.deepStrictEqual(found("Array", undefined, [5]), [[undefined, 5]])
    assert.isUndefined(changesOf("Array", [], "text"))
    assert.isUndefined(changesOf("HashMap", HashMap.empty(), new Map()))
  })
})
