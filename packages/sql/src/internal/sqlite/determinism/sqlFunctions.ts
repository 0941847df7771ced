/**
 * Deterministic replacements for SQLite's time, random and math functions. They also apply in defaults, triggers and
 * indexes.
 */
import * as Text from "effect-raft/shared/Text"
import { DatabaseSync, type SQLInputValue, type SQLOutputValue, type StatementSync } from "node:sqlite"
import { clockSwitch } from "./authorizer.ts"
import { type MathLibrary, portableMath } from "./portableMath.ts"
import { shared } from "./repeatedStrings.ts"
import type { TimeAndSeed } from "./timeAndSeed.ts"

/** The maximum size of a `randomblob`, in bytes. */
const maxRandomBytes = 16 * 1024 * 1024

/** SQLite's built-in date functions, called with explicit times. */
class BuiltIn {
  readonly #database = new DatabaseSync(":memory:")
  readonly #prepared = new Map<string, StatementSync>()

  call(name: string, args: ReadonlyArray<SQLInputValue>, bigints: boolean): SQLOutputValue {
    const sql = `SELECT ${name}(${args.map(() => "?").join()}) AS value`
    let statement = this.#prepared.get(sql)
    if (statement === undefined) {
      statement = this.#database.prepare(sql)
      this.#prepared.set(sql, statement)
    }
    statement.setReadBigInts(bigints)
    return statement.get(...args)?.["value"] ?? null
  }
}

export const builtIn = new BuiltIn()

/** Whether SQLite parses the value as one of `words`. It treats a blob as a string, and a string ends at a NUL. */
export const isWord = (value: SQLOutputValue, ...words: ReadonlyArray<string>): boolean => {
  const text = Text.isBytes(value) ? String.fromCharCode(...value.subarray(0, 16)) : value
  return typeof text === "string" && words.includes(text.slice(0, 16).toLowerCase().split("\0")[0] ?? "")
}

export const dateFunctions = ["datetime", "date", "time", "julianday", "unixepoch", "strftime", "timediff"]

/** The offsets of a date function's time values. Modifiers follow them. */
export const timeArguments = (name: string): ReadonlyArray<number> =>
  name === "timediff" ? [0, 1] : name === "strftime" ? [1] : [0]

export const timeZoneDenial = (name: string): string =>
  `${name}: the localtime and utc modifiers are not supported, because time zones may differ`

/** Calls SQLite's own function, with the statement's time wherever SQLite would read the local clock. */
const callDate = (name: string, args: ReadonlyArray<SQLOutputValue>, statement: TimeAndSeed): SQLOutputValue => {
  const now = () => {
    if (statement.barredFunctions.includes(name)) {
      throw new Error(`non-deterministic use of ${name}() in an index, a generated column or a CHECK constraint`)
    }
    statement.hasReadClock = true
    return statement.now
  }
  const times = timeArguments(name)
  if (args.slice(Math.max(...times) + 1).some((arg) => isWord(arg, "localtime", "utc"))) {
    throw new Error(timeZoneDenial(name))
  }
  const given = args.length === times[0] && name !== "timediff" ? [...args, "now"] : args
  const explicit = given.flatMap((arg, offset): ReadonlyArray<SQLInputValue> => {
    if (!times.includes(offset) || !isWord(arg, "now", "subsec", "subsecond")) return [arg]
    // As a time value, `subsec` means `now` with milliseconds. `timediff` takes no modifiers.
    return isWord(arg, "now") || name === "timediff" ? [now()] : [now(), arg]
  })
  return builtIn.call(name, explicit, true)
}

type Binary = (first: number, second: number) => number

const unaryMath = (math: MathLibrary): Readonly<Record<string, (value: number) => number>> => ({
  acos: math.acos,
  acosh: math.acosh,
  asin: math.asin,
  asinh: math.asinh,
  atan: math.atan,
  atanh: math.atanh,
  cos: math.cos,
  cosh: math.cosh,
  exp: math.exp,
  ln: (value) => value > 0 ? math.log(value) : Number.NaN,
  log: (value) => value > 0 ? math.log10(value) : Number.NaN,
  log10: (value) => value > 0 ? math.log10(value) : Number.NaN,
  log2: (value) => value > 0 ? math.log2(value) : Number.NaN,
  sin: math.sin,
  sinh: math.sinh,
  tan: math.tan,
  tanh: math.tanh
})

/** Binary math functions. A logarithm needs a base above 1. */
const binaryMath = (math: MathLibrary): Readonly<Record<string, Binary>> => ({
  atan2: math.atan2,
  log: (base, value) => base > 1 && value > 0 ? math.log(value) / math.log(base) : Number.NaN,
  pow: math.pow,
  power: math.pow
})

export const binaryFunctions: ReadonlyArray<string> = Object.keys(binaryMath(Math))
export const mathFunctions: ReadonlyArray<string> = Object.keys({ ...unaryMath(Math), ...binaryMath(Math) })

const isNumber = /^\s*[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?\s*$/i

/** Coerces a value to a number as SQLite does. Anything else yields NaN, which becomes NULL. */
export const numberOf = (value: SQLOutputValue): number => {
  if (typeof value === "number" || typeof value === "bigint") return Number(value)
  return typeof value === "string" && isNumber.test(value) ? Number(value) : Number.NaN
}

/** Coerces any value as `CAST(… AS REAL)` does: a string is parsed up to its first non-numeric character. */
const realOf = (value: SQLOutputValue): number => {
  const text = Text.isBytes(value) ? Buffer.from(value).toString() : value
  return typeof text === "string" ? Number.parseFloat(text.replace("Infinity", "")) || 0 : Number(text)
}

/** Calls a binary function, and handles edge cases as SQLite and C do. */
const callBinary = (name: string, compute: Binary, first: SQLOutputValue, second: SQLOutputValue): number => {
  const x = numberOf(first)
  const y = name === "log" ? realOf(second) : numberOf(second)
  if (Number.isNaN(x) || Number.isNaN(y)) return Number.NaN
  if (name.startsWith("pow") && Math.abs(x) === 1 && !Number.isFinite(y)) return 1
  return compute(x, y)
}

const exact = {
  useBigIntArguments: true,
  sizeOf: (size: SQLOutputValue) => Math.trunc(realOf(size)),
  callDate,
  callBinary
}

/** How the functions convert their arguments and results. Only format version 1 differs from SQLite. */
export type Conversions = typeof exact

const installMath = (database: DatabaseSync, portable: ReadonlyArray<string>, conversions: Conversions): void => {
  const options = { deterministic: true, useBigIntArguments: conversions.useBigIntArguments }
  const orNull = (value: number) => Number.isNaN(value) ? null : value
  for (const name of mathFunctions) {
    const math = portable.includes(name) ? portableMath : Math
    const unary = unaryMath(math)[name]
    const binary = binaryMath(math)[name]
    if (unary !== undefined) database.function(name, options, (value) => orNull(unary(numberOf(value))))
    if (binary !== undefined) {
      database.function(name, options, (x, y) => orNull(conversions.callBinary(name, binary, x, y)))
    }
  }
}

/**
 * The functions that use more heap with each call, typically 25 to 100 bytes. Node retains the arguments and the result
 * of a JavaScript function until the statement returns a row or ends.
 */
export const retainingFunctions: ReadonlySet<string> = new Set(
  [...dateFunctions, ...mathFunctions, "random", "randomblob"]
)

/**
 * Installs the replacements on a connection, overriding those of any other format version. `current` returns the time
 * and seed of the running statement. Math functions that `portable` does not name use the runtime's `Math`.
 */
export const install = (
  database: DatabaseSync,
  current: () => TimeAndSeed,
  portable: ReadonlyArray<string>,
  conversions: Conversions = exact
): void => {
  const { sizeOf, useBigIntArguments } = conversions
  database.function("random", () => current().bytes(8).readBigInt64LE())
  database.function("randomblob", { useBigIntArguments }, (size) => {
    const length = Math.max(1, sizeOf(size))
    if (length > maxRandomBytes) throw new Error(`randomblob: the maximum size is ${maxRandomBytes} bytes`)
    return Uint8Array.from(current().bytes(length))
  })
  database.function("current_timestamp", () => current().format("timestamp"))
  database.function("current_date", () => current().format("date"))
  database.function("current_time", () => current().format("time"))
  for (const name of dateFunctions) {
    const options = { varargs: true, deterministic: true, useBigIntArguments }
    database.function(name, options, (...args) => shared(conversions.callDate(name, args.map(shared), current())))
  }
  installMath(database, portable, conversions)
  if (conversions !== exact) return
  database.function(clockSwitch, (isAllowed) => {
    current().barredFunctions = isAllowed === 1 ? [] : dateFunctions
    return null
  })
}
