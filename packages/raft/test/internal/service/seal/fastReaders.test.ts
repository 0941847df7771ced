import { assert, expect, it } from "@effect/vitest"
import { Equal } from "effect"
import { isDeepStrictEqual } from "node:util"
import { Freezer } from "../../../../src/internal/service/seal/freezer.ts"

const numbers = () => Array.from({ length: 300 }, (_, n) => n * 7 % 300)

const frozen = <A extends ReadonlyArray<unknown>>(array: A): A => (new Freezer().freeze(array), array)

const outcomeOf = (array: ReadonlyArray<unknown>, name: string, args: ReadonlyArray<unknown>): unknown => {
  try {
    const result: object = Reflect.apply(Reflect.get(array, name), array, args)
    return [result, Object.isExtensible(result), Object.hasOwn(result, name)]
  } catch (error) {
    return Object(error).name
  }
}

const samples = [undefined, null, 0, 2, -2, 299, 301, -301, 1.5, Number.NaN, Infinity, "3", [1], (n: number) => n % 2]
const lists = [[], ...samples.flatMap((first) => [[first], [first, undefined], [first, 3], [first, -1]])]

it.each(["slice", "with", "concat", "filter", "toSpliced", "toSorted", "toReversed"])(
  "the hidden %s of a large array gives the results of the built-in one",
  (name) => {
    const array = frozen(numbers())
    assert.isTrue(Object.hasOwn(array, name))
    const differs = (args: ReadonlyArray<unknown>) =>
      !isDeepStrictEqual(outcomeOf(array, name, args), outcomeOf(numbers(), name, args))
    assert.deepStrictEqual(lists.filter(differs), [])
  }
)

it("the callback of filter receives its `this`, the index and the stored array", () => {
  const array = frozen(numbers())
  const self = {}
  const kept = array.filter(function(this: unknown, element, index, all) {
    return this === self && all === array && all[index] === element
  }, self)
  assert.deepStrictEqual(kept, numbers())
})

it("a large stored array equals a new one", () => {
  const array = frozen(numbers())
  expect(array).toStrictEqual(numbers())
  assert.isTrue(isDeepStrictEqual(array, numbers()) && Equal.equals(array, numbers()))
  assert.deepStrictEqual(Reflect.ownKeys(structuredClone(array)), Reflect.ownKeys(numbers()))
})

it("a small array, a sparse one and a subclass keep the built-in methods", () => {
  class List extends Array<number> {}
  for (const array of [[1], Array<number>(300), List.from(numbers())]) {
    assert.isFalse(Object.hasOwn(frozen(array), "slice"))
  }
})

it("a page of a draft reads only its own elements", () => {
  const array = frozen(numbers())
  const read: Array<PropertyKey> = []
  const draft = new Proxy(numbers(), { get: (_, name) => (read.push(name), Reflect.get(array, name)) })
  assert.deepStrictEqual(draft.slice(0, 50), numbers().slice(0, 50))
  assert.notInclude(read, "50")
})
