/**
 * Functions in the place of those of SQLite that would answer differently on each node. They also work in defaults,
 * triggers and indexes.
 */
import { DatabaseSync, type SQLInputValue, type SQLOutputValue, type StatementSync } from "node:sqlite"
import type { TimeAndSeed } from "./timeAndSeed.ts"

/** The largest random value, in bytes. */
const maxRandomBytes = 16 * 1024 * 1024

/** The functions of SQLite itself, for times that do not depend on when they are called. */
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

/** Whether SQLite reads one of the words in the value. It takes bytes for a text, and a text ends at a zero. */
const isWord = (value: SQLOutputValue, ...words: ReadonlyArray<string>): boolean => {
  const text = value instanceof Uint8Array ? String.fromCharCode(...value.subarray(0, 16)) : value
  return typeof text === "string" && words.includes(text.slice(0, 16).toLowerCase().split("\0")[0] ?? "")
}

/** Puts `now` in each place at which SQLite would look at the clock of this machine. */
const withTime = (
  name: string,
  args: ReadonlyArray<SQLOutputValue>,
  now: () => string
): ReadonlyArray<SQLInputValue> => {
  const first = name === "strftime" ? 1 : 0
  if (args.length === first) return [...args, now()]
  return args.flatMap((arg, place): ReadonlyArray<SQLInputValue> => {
    if (isWord(arg, "now")) return [now()]
    // In the place of a time, this word means now, with milliseconds. `timediff` has two times, and no modifiers.
    if (!isWord(arg, "subsec", "subsecond")) return [arg]
    if (name === "timediff") return [now()]
    return place === first ? [now(), arg] : [arg]
  })
}

const times = ["datetime", "date", "time", "julianday", "unixepoch", "strftime", "timediff"]

/**
 * The results of a mathematical library may differ in the last digit, and each system has its own. Node brings one for
 * all systems.
 */
const mathematics: Readonly<Record<string, (value: number) => number>> = {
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

/** The same with two arguments. A logarithm needs a base above 1. */
const ofPairs: Readonly<Record<string, (first: number, second: number) => number>> = {
  atan2: Math.atan2,
  log: (base, value) => base > 1 && value > 0 ? Math.log(value) / Math.log(base) : Number.NaN,
  pow: Math.pow,
  power: Math.pow
}

const isNumber = /^\s*[+-]?(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?\s*$/i

/** What SQLite takes for a number. The others give NULL. */
const numberOf = (value: SQLOutputValue): number => {
  if (typeof value === "number" || typeof value === "bigint") return Number(value)
  return typeof value === "string" && isNumber.test(value) ? Number(value) : Number.NaN
}

const installMathematics = (database: DatabaseSync): void => {
  const options = { deterministic: true }
  const orNull = (value: number) => Number.isNaN(value) ? null : value
  for (const [name, compute] of Object.entries({ ...mathematics, log: mathematics["log10"] ?? Math.log10 })) {
    database.function(name, options, (value) => orNull(compute(numberOf(value))))
  }
  for (const [name, compute] of Object.entries(ofPairs)) {
    database.function(name, options, (first, second) => orNull(compute(numberOf(first), numberOf(second))))
  }
}

/** Puts the functions in the place of SQLite's own ones on a connection. `current` is the moment of the statement. */
export const install = (database: DatabaseSync, current: () => TimeAndSeed): void => {
  database.function("random", () => current().bytes(8).readBigInt64LE())
  database.function("randomblob", (size) => {
    const length = Math.max(1, Number(size))
    if (length > maxRandomBytes) throw new Error(`randomblob: the most is ${maxRandomBytes} bytes`)
    return Uint8Array.from(current().bytes(length))
  })
  database.function("current_timestamp", () => current().now.slice(0, 19))
  database.function("current_date", () => current().now.slice(0, 10))
  database.function("current_time", () => current().now.slice(11, 19))
  for (const name of times) {
    database.function(name, { varargs: true, deterministic: true }, (...args) => {
      if (args.some((arg) => isWord(arg, "localtime", "utc"))) {
        throw new Error(`${name}: nodes may have different time zones, so there is no localtime or utc in SQL`)
      }
      return builtIn.call(name, withTime(name, args, () => current().now))
    })
  }
  installMathematics(database)
}
