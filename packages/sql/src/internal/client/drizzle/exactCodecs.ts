/** Makes the Effect driver of Drizzle 1.0 reject the integers that its default codecs would round. */
import { effectSQLiteNodeCodecs } from "#drizzleCodecs"

const tooLarge = (value: unknown) =>
  new RangeError(
    `the integer ${value} is 2^53 or more, and does not fit a number. Declare its column as numeric({ mode: "bigint" })`
  )

/** In a nested row, `JSON.parse` has already rounded the value, so only its size tells. */
const fromInteger = (value: unknown): number => {
  const number = Number(value)
  if (Number.isInteger(number) && !Number.isSafeInteger(number)) throw tooLarge(value)
  return number
}

/** Drizzle writes these numbers as text, so a number that has the stored digits stands for the stored value. */
const fromNumeric = (value: unknown): number => {
  const number = Number(value)
  if (Number.isSafeInteger(number) || typeof value === "number") return number
  if (/^-?\d+$/.test(String(value)) && String(number) !== String(value)) throw tooLarge(value)
  return number
}

/**
 * Changes the defaults for the whole process. The driver asks its client for bigints whether a column holds numbers or
 * bigints, so the client cannot tell which of them will be rounded.
 */
export const install = (): void => {
  for (const [type, decode] of [["integer", fromInteger], ["numeric:number", fromNumeric]] as const) {
    const codec = { ...effectSQLiteNodeCodecs[type], normalize: decode, normalizeInJson: decode }
    Object.assign(effectSQLiteNodeCodecs, { [type]: codec })
  }
}
