/**
 * Arithmetic with about 104 bits of precision, from operations that IEEE 754 defines exactly. Operands must be finite
 * and below 2^996. Stored data depends on every rounding here: see `portableMath.ts`.
 */

/** The sum of a double and its rounding error. */
export interface Wide {
  readonly high: number
  readonly low: number
}

export const wide = (high: number, low = 0): Wide => ({ high, low })

const sumError = (a: number, b: number): number => {
  const part = a + b - a
  return a - (a + b - part) + (b - part)
}

export const sum = (a: number, b: number): Wide => wide(a + b, sumError(a, b))

export const add = (a: Wide, b: Wide): Wide => sum(a.high + b.high, sumError(a.high, b.high) + (a.low + b.low))

export const negate = (a: Wide): Wide => wide(-a.high, -a.low)

export const subtract = (a: Wide, b: Wide): Wide => add(a, negate(b))

/** The leading 26 bits. Products of such halves are exact. */
const upperHalf = (a: number): number => a * 0x8000001 - (a * 0x8000001 - a)

export const multiply = (a: Wide, b: Wide): Wide => {
  const product = a.high * b.high
  const x = upperHalf(a.high)
  const y = upperHalf(b.high)
  const error = x * y - product + x * (b.high - y) + (a.high - x) * y + (a.high - x) * (b.high - y)
  return sum(product, error + (a.high * b.low + a.low * b.high))
}

export const divide = (a: Wide, b: Wide): Wide => {
  const estimate = a.high / b.high
  return sum(estimate, subtract(a, multiply(b, wide(estimate))).high / b.high)
}

export const squareRoot = (a: Wide): Wide => {
  const root = wide(Math.sqrt(a.high))
  return a.high === 0 ? a : sum(root.high, subtract(a, multiply(root, root)).high / (2 * root.high))
}

const bits = new DataView(new ArrayBuffer(8))

/** The binary logarithm of a number's magnitude, rounded down. */
export const exponentOf = (a: number): number => {
  const isTiny = Math.abs(a) < 1e-300
  bits.setFloat64(0, isTiny ? a * powerOfTwo(64) : a)
  return (bits.getUint16(0) >> 4 & 0x7ff) - 1023 - (isTiny ? 64 : 0)
}

const powerOfTwo = (exponent: number): number => {
  bits.setFloat64(0, 0)
  bits.setUint16(0, (exponent + 1023) << 4)
  return bits.getFloat64(0)
}

/** Multiplies by 2 to an exponent of at most ±2044. */
export const scale = (a: Wide, exponent: number): Wide => {
  const first = powerOfTwo(exponent >> 1)
  const second = powerOfTwo(exponent - (exponent >> 1))
  return wide(a.high * first * second, a.low * first * second)
}
