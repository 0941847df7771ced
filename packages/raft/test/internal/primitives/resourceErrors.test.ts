/** Pins the engine's error messages with real errors. If one changed, exhaustion would become one member's result. */
import { assert, it } from "@effect/vitest"
import { isExhaustion } from "../../../src/internal/primitives/resourceErrors.ts"

const errorOf = (run: () => unknown): unknown => {
  try {
    run()
  } catch (error) {
    return error
  }
  return assert.fail("nothing was thrown")
}

const recurse = (): number => 1 + recurse()

const deep = () => Array.from({ length: 100_000 }).reduce<unknown>((inner) => [inner], [])

it.each([
  ["a recursive function", recurse],
  ["serializing a deep value", () => JSON.stringify(deep(), (_, value) => value)],
  ["cloning a deep value", () => structuredClone(deep())],
  ["spreading too many arguments", () => Math.max(...Array<number>(2_000_000).fill(0))],
  ["allocating more memory than exists", () => new ArrayBuffer(2 ** 52)]
])("the error of %s is resource exhaustion", (_, run) => {
  assert.isTrue(isExhaustion(errorOf(run)))
})

it("a range error that every member would throw is not resource exhaustion", () => {
  assert.isFalse(isExhaustion(errorOf(() => new ArrayBuffer(-1))))
  assert.isFalse(isExhaustion(errorOf(() => new Date(Number.NaN).toISOString())))
})
