import { assert, it } from "@effect/vitest"
import type { Key } from "../../../src/internal/sortedMap/keyOrder.ts"
import { flatSetOf, hashOf, membershipOf } from "../../../src/internal/sortedMap/keySet.ts"

const range = <A>(length: number, make: (n: number) => A) => Array.from({ length }, (_, n) => make(n))

/** Enough keys for the flat table. */
const many = range(60_000, (n) => `other-${n}`)

const expectEveryOther = (keys: ReadonlyArray<Key>) => {
  const has = membershipOf(keys.filter((_, at) => at % 2 === 0))
  assert.deepStrictEqual(keys.filter((key, at) => has(key) !== (at % 2 === 0)), [])
}

it.each([0, 1, 1000, 70_000])(
  "finds exactly the given strings among %i",
  (length) => expectEveryOther(range(length, (n) => n === 2 ? "" : `kéy-${n}`))
)

it("finds long strings, numbers and arrays, and tells them from similar keys", () => {
  expectEveryOther([...many, ...range(200, (n) => "x".repeat(n))])
  expectEveryOther([...many, "short", "x".repeat(65), "1", 1, "true", true])
  expectEveryOther([1, "1", [1, "a"], ["1", "a"], 2n, 2])
})

it("tells apart two strings with the same hash", () => {
  const seen = new Map<number, string>()
  let text = "0"
  for (let n = 1; !seen.has(hashOf(text)); n++) [, text] = [seen.set(hashOf(text), text), (n * 7919).toString(36)]
  expectEveryOther([...many, text, seen.get(hashOf(text))!])
})

it("builds no flat table of strings that were chosen to share a slot", () => {
  const colliding: Array<string> = []
  for (let n = 0; colliding.length < 400; n++) if ((hashOf(`${n}`) & 1023) === 0) colliding.push(`${n}`)
  assert.isUndefined(flatSetOf(colliding))
  assert.isTrue(colliding.slice(0, 200).every(flatSetOf(colliding.slice(0, 200))!))
})
