/** The portable math functions are accurate, and their results never change. */
import { assert, expect, it } from "@effect/vitest"
import { Record } from "effect"
import { hash } from "node:crypto"
import { portableMath } from "../../../../src/internal/sqlite/determinism/portableMath.ts"

const values = [
  [0, Number.MIN_VALUE, 1e-310, 1e-200, 1e-9, 2e-9, 1e-5, 0.5, 1 - Number.EPSILON, 1, 1 + Number.EPSILON, 2, 3, 10],
  [Math.PI / 2, Math.PI, 41, 709.7, 710.4, 745, 801, 1e15, 1e22, 1e200, Number.MAX_VALUE, Infinity, Number.NaN],
  Array.from({ length: 30 }, (_, n) => (n * n + 1) / 97)
].flat().flatMap((value) => [value, -value])

const calls = Record.keys(portableMath).flatMap((name) =>
  values.flatMap((x) => (portableMath[name].length === 2 ? values : [0]).map((y) => ({ name, x, y })))
)

it("differs from Math by rounding at most", () => {
  const wrong = calls.filter(({ name, x, y }) => {
    const [own, native] = [portableMath[name](x, y), Math[name](x, y)]
    const tolerance = Math.min(Math.abs(own), Math.abs(native)) * 2 * Number.EPSILON + Number.MIN_VALUE
    return !Object.is(own, native) && !(own !== native && Number.isFinite(own) && Math.abs(own - native) <= tolerance)
  })
  assert.deepStrictEqual(wrong, [])
})

it("returns exact results exactly", () => {
  const { log10, log2, pow } = portableMath
  for (let n = -1074; n < 1024; n++) assert.strictEqual(log2(pow(2, n)), n)
  for (let n = -22; n <= 22; n++) assert.deepStrictEqual([pow(10, n), log10(pow(10, n))], [Number(`1e${n}`), n])
  for (let n = 94_906_200; n < 94_906_400; n++) assert.deepStrictEqual([pow(n, 2), pow(n * n, 0.5)], [n * n, n])
})

it("returns the results that stored data depends on", () => {
  expect(hash("sha1", calls.map(({ name, x, y }) => portableMath[name](x, y)).join())).toMatchInlineSnapshot(
    `"c0a2e9ae1dc258a4d4315b79950226b07d7a0bc6"`
  )
})
