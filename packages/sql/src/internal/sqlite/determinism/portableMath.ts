/**
 * Math functions with the same results on every machine. Those of `Math`, and `**`, depend on the JavaScript engine,
 * the C library and the processor.
 *
 * Each function sums a Taylor series in extended precision, so it nearly always returns the nearest double. `Math`
 * serves only the arguments whose results ECMAScript specifies exactly. Indexes and old log entries depend on every
 * bit, so any change needs a new format version.
 */
import {
  add,
  divide,
  exponentOf,
  multiply,
  negate,
  scale,
  squareRoot,
  subtract,
  sum,
  type Wide,
  wide
} from "./doubleDouble.ts"

const one = wide(1)

const factorial = (n: number): Wide => n < 2 ? one : multiply(wide(n), factorial(n - 1))

/** The polynomial whose term n is x^n / divisorOf(n). */
const series = (length: number, divisorOf: (n: number) => Wide) => {
  const coefficients = Array.from({ length }, (_, n) => divide(one, divisorOf(n)))
  return (x: Wide): Wide => coefficients.reduceRight((total, next) => add(multiply(total, x), next))
}

const expSeries = series(20, factorial)
const sinSeries = series(12, (n) => factorial(2 * n + 1))
const cosSeries = series(12, (n) => factorial(2 * n))
const atanhSeries = series(17, (n) => wide(2 * n + 1))

const ln2 = wide(Math.LN2, 2.3190468138462996e-17)
const pi = wide(Math.PI, 1.2246467991473532e-16)

/** e^x, multiplied by 2^shift. */
const exp = (x: Wide, shift = 0): Wide => {
  if (Math.abs(x.high) > 800) return wide(x.high > 0 ? Infinity : 0)
  const exponent = Math.round(x.high / Math.LN2)
  return scale(expSeries(subtract(x, multiply(ln2, wide(exponent)))), exponent + shift)
}

const ln = (x: Wide): Wide => {
  const exponent = exponentOf(x.high * Math.SQRT1_2) + 1
  const nearOne = scale(x, -exponent)
  const ratio = divide(subtract(nearOne, one), add(nearOne, one))
  return add(multiply(ln2, wide(exponent)), multiply(add(ratio, ratio), atanhSeries(multiply(ratio, ratio))))
}

const logarithm = (lnOfBase: Wide) => (x: number): number =>
  x > 0 && x < Infinity ? divide(ln(wide(x)), lnOfBase).high : Math.log(x)

const integerPower = (x: Wide, n: number): Wide =>
  n === 1 ? x : multiply(integerPower(multiply(x, x), n >> 1), n % 2 === 0 ? one : x)

const pow = (x: number, y: number): number => {
  if (x === 0 || y === 0 || !Number.isFinite(x) || !Number.isFinite(y)) return Math.pow(x, y)
  if (x < 0) return Number.isInteger(y) ? pow(-x, y) * (y % 2 === 0 ? 1 : -1) : Number.NaN
  // Multiply, so that a result halfway between two doubles rounds as `x * x` does.
  if (Number.isInteger(y) && y > 0 && y * (Math.abs(exponentOf(x)) + 1) < 900) return integerPower(wide(x), y).high
  return exp(multiply(ln(wide(x)), wide(Math.max(-1e30, Math.min(y, 1e30))))).high
}

/** The number of fraction bits that reduce even the largest double to a precise angle. */
const fractionBits = 1280

/** π/2 in fixed point, as the sum of n! / (2n + 1)!!. */
const quarterTurn = (() => {
  let total = 0n
  for (let n = 1n, term = 1n << BigInt(fractionBits); term > 0n; term = term * n / (2n * n++ + 1n)) total += term
  return total
})()

/** The sine of x + quarters · π/2, for a finite x ≥ 0. */
const sine = (x: number, quarters: number): Wide => {
  const exponent = exponentOf(x) - 52
  const fixed = BigInt(scale(wide(x), -exponent).high) << BigInt(fractionBits + exponent)
  const turns = (fixed + (quarterTurn >> 1n)) / quarterTurn
  const rest = (fixed - turns * quarterTurn) >> BigInt(fractionBits - 200)
  const angle = scale(wide(Number(rest), Number(rest - BigInt(Number(rest)))), -200)
  const square = negate(multiply(angle, angle))
  const quadrant = (Number(turns & 3n) + quarters) % 4
  const value = quadrant % 2 === 0 ? multiply(angle, sinSeries(square)) : cosSeries(square)
  return quadrant < 2 ? value : negate(value)
}

/** The angle of a point other than the origin, for y ≥ 0. */
const angleOf = (y: Wide, x: Wide): Wide => {
  if (x.high < 0) return subtract(pi, angleOf(y, negate(x)))
  // Halve the angle, at most four times, until the series converges quickly.
  if (y.high > x.high / 6) return scale(angleOf(y, add(x, squareRoot(add(multiply(x, x), multiply(y, y))))), 1)
  const slope = divide(y, x)
  return multiply(slope, atanhSeries(negate(multiply(slope, slope))))
}

const atan2 = (y: number, x: number): number => {
  if (Number.isNaN(x) || Number.isNaN(y)) return Number.NaN
  if (y < 0 || Object.is(y, -0)) return -atan2(-y, x)
  if (y === 0) return x < 0 || Object.is(x, -0) ? Math.PI : 0
  if (x > 0 && y / x < 1e-20) return y / x
  const size = Math.max(y, Math.abs(x))
  const shrink = (a: number) =>
    size < Infinity ? scale(wide(a), -exponentOf(size)) : wide(Number.isFinite(a) ? 0 : Math.sign(a))
  return angleOf(shrink(y), shrink(x)).high
}

/** √(1 − x²) */
const otherLeg = (x: number): Wide => squareRoot(multiply(sum(1, x), sum(1, -x)))

/** (e^x + sign · e^−x) / 2, for x ≥ 0. */
const hyperbolic = (x: number, sign: 1 | -1): Wide =>
  x > 40 ? exp(wide(x), -1) : add(exp(wide(x), -1), multiply(wide(sign), exp(wide(-x), -1)))

/** ln(x + √(x² + sign)) */
const area = (x: number, sign: 1 | -1): number => {
  if (x > 1e20) return x === Infinity ? x : add(ln(wide(x)), ln2).high
  return ln(add(wide(x), squareRoot(add(multiply(wide(x), wide(x)), wide(sign))))).high
}

/** Extends a function of positive numbers to an odd function with slope 1 at zero. */
const odd = (compute: (x: number) => number) => (x: number): number =>
  Math.abs(x) > 1e-9 ? Math.sign(x) * compute(Math.abs(x)) : x

export const portableMath = {
  acos: (x: number) => Math.abs(x) <= 1 ? angleOf(otherLeg(x), wide(x)).high : Number.NaN,
  acosh: (x: number) => x >= 1 ? area(x, -1) : Number.NaN,
  asin: odd((x) => x <= 1 ? angleOf(wide(x), otherLeg(x)).high : Number.NaN),
  asinh: odd((x) => area(x, 1)),
  atan: (x: number) => atan2(x, 1),
  atan2,
  atanh: odd((x) => x < 1 ? ln(divide(sum(1, x), sum(1, -x))).high / 2 : Math.atanh(x)),
  cos: (x: number) => Number.isFinite(x) ? sine(Math.abs(x), 1).high : Number.NaN,
  cosh: (x: number) => hyperbolic(Math.abs(x), 1).high,
  exp: (x: number) => exp(wide(x)).high,
  log: logarithm(one),
  log10: logarithm(ln(wide(10))),
  log2: logarithm(ln2),
  pow,
  sin: odd((x) => x < Infinity ? sine(x, 0).high : Number.NaN),
  sinh: odd((x) => hyperbolic(x, -1).high),
  tan: odd((x) => x < Infinity ? divide(sine(x, 0), sine(x, 1)).high : Number.NaN),
  tanh: odd((x) => x > 40 ? 1 : divide(hyperbolic(x, -1), hyperbolic(x, 1)).high)
}

/** `portableMath` or `Math`. */
export type MathLibrary = typeof portableMath
