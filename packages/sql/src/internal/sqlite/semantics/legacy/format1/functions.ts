/** The SQL functions of format version 1 pass every integer as a real, and differ from SQLite in some edge cases. */
import type { SQLInputValue, SQLOutputValue } from "node:sqlite"
import { builtIn, type Conversions, isWord, numberOf, timeZoneDenial } from "../../../determinism/sqlFunctions.ts"

/** Replaces `now` with the statement's time. It also does so in the format argument of `strftime`. */
const withTime = (
  name: string,
  args: ReadonlyArray<SQLOutputValue>,
  now: () => string
): ReadonlyArray<SQLInputValue> => {
  const first = name === "strftime" ? 1 : 0
  if (args.length === first) return [...args, now()]
  return args.flatMap((arg, offset): ReadonlyArray<SQLInputValue> => {
    if (isWord(arg, "now")) return [now()]
    // As a time value, `subsec` means `now` with milliseconds. `timediff` takes two time values and no modifiers.
    if (!isWord(arg, "subsec", "subsecond")) return [arg]
    if (name === "timediff") return [now()]
    return offset === first ? [now(), arg] : [arg]
  })
}

const callDate: Conversions["callDate"] = (name, args, statement) => {
  if (args.some((arg) => isWord(arg, "localtime", "utc"))) throw new Error(timeZoneDenial(name))
  const now = () => {
    statement.hasReadClock = true
    return statement.now
  }
  return builtIn.call(name, withTime(name, args, now), false)
}

export const conversions: Conversions = {
  useBigIntArguments: false,
  sizeOf: Number,
  callDate,
  callBinary: (_, compute, first, second) => compute(numberOf(first), numberOf(second))
}
