/** Handles the integers that a number would round, alone and in JSON. */

/** Converts a `bigint` to a number if that is exact. */
export const narrowed = <A>(value: A): A | number =>
  typeof value === "bigint" && Number.isSafeInteger(Number(value)) ? Number(value) : value

/** A cheap test for a JSON array or object with a large integer. 2^53 has 16 digits. */
export const mayHoldLargeInteger = (value: unknown): value is string =>
  typeof value === "string" && /^[[{]/.test(value) && /[[,:]-?\d{16}/.test(value)

/** Parses large integers as bigints, and passes every value through `revive`. Returns undefined for invalid JSON. */
export const parseExactly = (text: string, revive: (value: unknown, key: string) => unknown): unknown => {
  try {
    return JSON.parse(
      text,
      (key, value: unknown, { source = "" }: { readonly source?: string } = {}) =>
        revive(/^-?\d{16,}$/.test(source) ? narrowed(BigInt(source)) : value, key)
    )
  } catch (error) {
    if (error instanceof SyntaxError) return undefined
    throw error
  }
}
