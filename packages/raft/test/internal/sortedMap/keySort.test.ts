import { assert, it } from "@effect/vitest"
import { SeededRandom } from "../../../../../test/fixtures/SeededRandom.ts"
import { withoutPauses } from "../../../src/internal/primitives/withoutPauses.ts"
import { compare, type Key } from "../../../src/internal/sortedMap/keyOrder.ts"
import { orderOf, orderOfTuples, stepSize } from "../../../src/internal/sortedMap/keySort.ts"
import { TupleList } from "../../../src/internal/sortedMap/tupleList.ts"

const random = new SeededRandom(5)
const oneOf = <A>(...choices: ReadonlyArray<A>): A => choices[random.between(0, 9999) % choices.length]!
const upTo = <A>(most: number, make: () => A) => Array.from({ length: random.between(0, most) }, make)

const text = () => upTo(5, () => oneOf("\0", "a", "aaa", "\ud83d", "\uffff\uffff")).join("")
const number = () => oneOf(0, -0, 1, -1, 0.5, 65_537, 2 ** 53, Infinity, -Infinity)
const scalar = (): Key => oneOf<Key>(text(), number(), Number.NaN, true, false, 1n, -1n)

it.each(Object.entries<() => Key>({
  strings: text,
  numbers: number,
  NaN: () => oneOf(number(), Number.NaN),
  "a long common prefix": () => ["x".repeat(100) + text(), number()],
  tuples: () => [oneOf(true, false), number(), text(), text()],
  "tuples of several lengths": () => [number(), ...upTo(3, text)],
  "nested tuples": () => [number(), [text(), number()]],
  "numbers among booleans": () => [oneOf<Key>(number(), true, false), text()],
  "numbers among tuples": () => oneOf<Key>(number(), [number()]),
  "all types": () => oneOf(scalar(), upTo(3, scalar))
}))("agrees with a stable sort by `compare`: %s", (_, make) => {
  for (const length of [0, 1, 2, 7, 64, 65, 3000]) {
    const keys = Array.from({ length }, make)
    const expected = [...keys.keys()].toSorted((one, other) => compare(keys[one]!, keys[other]!))
    assert.deepStrictEqual([...withoutPauses(orderOf(keys))], expected)
  }
})

it("sorts more floats than fit in one chunk or step", () => {
  const float = () => (random.between(0, 2000) - 1000) * oneOf(1, 1 / 3, Number.MIN_VALUE, 1e300)
  const keys = Array.from({ length: 40_000 }, () => [oneOf(true, false), float()])
  const expected = [...keys.keys()].toSorted((one, other) => compare(keys[one]!, keys[other]!))
  assert.deepStrictEqual([...withoutPauses(orderOf(keys))], expected)
})

it.each([Number, BigInt])("reads a bounded number of keys between two pauses (%#)", (convert) => {
  let reads = 0
  class Counted extends TupleList {
    override elementAt(index: number, column: number): Key | undefined {
      if (column === 1) reads++
      return super.elementAt(index, column)
    }
  }
  const tuples = new Counted()
  for (let at = 0; at < 4 * stepSize; at++) tuples.add(["same", convert(at * 7919 % 5003)])
  const steps = orderOfTuples(tuples)
  for (let isDone = false; !isDone; reads = 0) {
    isDone = steps.next().done === true
    assert.isBelow(reads, 3 * stepSize)
  }
})
