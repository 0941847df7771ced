import { assert, it } from "@effect/vitest"
import { withoutPauses } from "../../../src/internal/primitives/withoutPauses.ts"
import { compare, type Key } from "../../../src/internal/sortedMap/keyOrder.ts"
import { orderOf, stepSize } from "../../../src/internal/sortedMap/keySort.ts"
import { SeededRandom } from "../../fixtures/SeededRandom.ts"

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

it.each([Number, BigInt])("reads a bounded number of keys between two pauses (%#)", (convert) => {
  let reads = 0
  const keys = Array.from({ length: 4 * stepSize }, (_, at) => ["same", convert(at * 7919 % 5003)])
  const steps = orderOf(
    new Proxy(keys, { get: (all, name) => (reads += Number(name !== "length"), Reflect.get(all, name)) })
  )
  for (let isDone = false; !isDone; reads = 0) {
    isDone = steps.next().done === true
    assert.isBelow(reads, 3 * stepSize)
  }
})
