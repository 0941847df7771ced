/**
 * Deterministic replacements for SQLite's time, random and math functions. They also apply in defaults, triggers and
 * indexes.
 */
import { DatabaseSync, type SQLInputValue, type SQLOutputValue, type StatementSync } from "node:sqlite"
import type { TimeAndSeed } from "./timeAndSeed.ts"

/** The maximum size of a `randomblob`, in bytes. */
const maxRandomBytes = 16 * 1024 * 1024

/** SQLite's built-in date functions, called with explicit times. */
class BuiltIn {
  readonly #database = new DatabaseSync(":memory:")
  readonly #prepared = new Map<string, StatementSync>()

  call(name: string, args: ReadonlyArray<SQLInputValue>): SQLOutputValue {
    const sql = `SELECT ${name}(${args.map(() => "?").join()}) AS value`
    let statement = this.#prepared.get(sql)
    if (statement === undefined) {
      statement = this.#database.prepare(sql)
      this.#prepared.set(sql, statement)
    }
    return statement.get(...args)?.["value"] ?? null
  }
}

const builtIn = new BuiltIn()

/** Whether SQLite parses the value as one of `words`. It treats a blob as a string, and a string ends at a NUL. */
const isWord = (value: SQLOutputValue, ...words: ReadonlyArray<string>): boolean => {
  const text = value instanceof Uint8Array ? String.fromCharCode(...value.subarray(0, 16)) : value
  return typeof text === "string" && words.includes(text.slice(0, 16).toLowerCase().split("\0")[0] ?? "")
}

/** Substitutes `now` wherever SQLite would read the local clock. */
const withTime = (
  name: string,
  args: ReadonlyArray<SQLOutputValue>,
  now: () => string
): ReadonlyArray<SQLInputValue> => {
  const first = name === "strftime" ? 1 : 0
  if (args.length === first) return [...args, now()]
  return args.flatMap((arg, offset): ReadonlyArray<SQLInputValue> => {
    if (isWord(arg, "now")) return [now()]
    // As a time value, `subsec` means now with milliseconds. `timediff` takes two time values and no modifiers.
    if (!isWord(arg, "subsec", "subsecond")) return [arg]
    if (name === "timediff") return [now()]
    return offset === first ? [now(), arg] : [arg]
  })
}

const times = ["datetime", "date", "time", "julianday", "unixepoch", "strftime", "timediff"]

/**
 * Unary math functions. Each platform's math library may round the last digit differently, whereas Node bundles the
 * same implementation on all platforms.
 */
const unaryMath: Readonly<Record<string, (value: number) => number>> = {
  acos: Math.acos,
  acosh: Math.acosh,
  asin: Math.asin,
  asinh: Math.asinh,
  atan: Math.atan,
  atanh: Math.atanh,
  cos: Math.cos,
  cosh: Math.cosh,
  exp: Math.exp,
  ln: (value) => value > 0 ? Math.log(value) : Number.NaN,
  log10: (value) => value > 0 ? Math.log10(value) : Number.NaN,
  log2: (value) => value > 0 ? Math.log2(value) : Number.NaN,
  sin: Math.sin,
  sinh: Math.sinh,
  tan: Math.tan,
  tanh: Math.tanh
}

/** Binary math functions. A logarithm needs a base above 1. */
const binaryMath: Readonly<Record<string, (first: number, second: number) => number>> = {
  atan2: Math.atan2,
  log: (base, value) => base > 1 && value > 0 ? Math.log(value) / Math.log(base) : Number.NaN,
  pow: Math.pow,
  power: Math.pow
}

const isNumber = /^\s*[+-]?(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?\s*$/i

/** Coerces a value to a number as SQLite does. Anything else yields NaN, which becomes NULL. */
const numberOf = (value: SQLOutputValue): number => {
  if (typeof value === "number" || typeof value === "bigint") return Number(value)
  return typeof value === "string" && isNumber.test(value) ? Number(value) : Number.NaN
}

const installMath = (database: DatabaseSync): void => {
  const options = { deterministic: true }
  const orNull = (value: number) => Number.isNaN(value) ? null : value
  for (const [name, compute] of Object.entries({ ...unaryMath, log: unaryMath["log10"] ?? Math.log10 })) {
    database.function(name, options, (value) => orNull(compute(numberOf(value))))
  }
  for (const [name, compute] of Object.entries(binaryMath)) {
    database.function(name, options, (first, second) => orNull(compute(numberOf(first), numberOf(second))))
  }
}

/** Installs the replacements on a connection. `current` returns the time and seed of the running statement. */
export const install = (database: DatabaseSync, current: () => TimeAndSeed): void => {
  database.function("random", () => current().bytes(8).readBigInt64LE())
  database.function("randomblob", (size) => {
    const length = Math.max(1, Number(size))
    if (length > maxRandomBytes) throw new Error(`randomblob: the maximum size is ${maxRandomBytes} bytes`)
    return Uint8Array.from(current().bytes(length))
  })
  database.function("current_timestamp", () => current().now.slice(0, 19))
  database.function("current_date", () => current().now.slice(0, 10))
  database.function("current_time", () => current().now.slice(11, 19))
  for (const name of times) {
    database.function(name, { varargs: true, deterministic: true }, (...args) => {
      if (args.some((arg) => isWord(arg, "localtime", "utc"))) {
        throw new Error(`${name}: the localtime and utc modifiers are not supported, because time zones may differ`)
      }
      return builtIn.call(name, withTime(name, args, () => current().now))
    })
  }
  installMath(database)
}
