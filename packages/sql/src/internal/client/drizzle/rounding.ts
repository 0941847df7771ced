/** Rejects a large integer that a decoder has rounded, such as `numeric({ mode: "number" })` or `mapWith(Number)`. */
import * as Realms from "effect-raft/shared/Realms"

/** Visits the values of rows at every depth, but not the contents of a blob or of another class instance. */
const visit = (value: unknown, onValue: (value: unknown) => void): void => {
  if (!Array.isArray(value) && !Realms.isPlainObject(value)) return onValue(value)
  for (const each of Array.isArray(value) ? value : Object.values(value)) visit(each, onValue)
}

/** Returns `decoded`, which Drizzle has made from `rows`. */
export const unrounded = <A>(rows: unknown, decoded: A): A => {
  const originals = new Map<unknown, bigint>()
  visit(rows, (value) => typeof value === "bigint" && originals.set(Number(value), value))
  if (originals.size === 0) return decoded
  // A REAL of the same size is not the result of a decoder.
  visit(rows, (value) => originals.delete(value))
  visit(decoded, (value) => {
    if (!originals.has(value)) return
    throw new RangeError(
      `the integer ${originals.get(value)} does not fit a number. Use numeric({ mode: "bigint" }) or mapWith(BigInt)`
    )
  })
  return decoded
}
