/**
 * Lists the fields of Effect's values without their caches.
 *
 * Effect may store a cache on a value when it formats, compares or hashes that value. A query does so on one member
 * only, so code that decides a verdict or a hash must not enumerate such a value. Up to Effect 4.2.0, for example, a
 * formatted `BigDecimal` has an enumerable field that refers to itself.
 */
import * as BigDecimal from "effect/BigDecimal"
import * as Cause from "effect/Cause"
import * as DateTime from "effect/DateTime"
import * as Duration from "effect/Duration"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Redacted from "effect/Redacted"
import * as Result from "effect/Result"
import type { Assumption } from "../../../shared/Assumptions.ts"
import { isPlain } from "../ast/shape.ts"

type Names = ReadonlyArray<string>

const reasonFields = { Fail: "error", Die: "defect", Interrupt: "fiberId" }

/** These modules of Effect are not stable, so their values are recognized by their type IDs. */
const unstable: ReadonlyArray<readonly [typeId: string, names: Names]> = [
  ["~effect/Rational", ["numerator", "denominator"]],
  ["~effect/SemVer", ["major", "minor", "patch", "prerelease", "build"]],
  ["~effect/SemVerRange", ["sets"]]
]

/** Returns the fields that hold the content of one of Effect's values; undefined for any other object. */
export const effectFieldsOf = (value: object): Names | undefined => {
  // Effect's type guards test string keys, which plain data may have too.
  if (isPlain(value)) return undefined
  if (Option.isOption(value)) return Option.isSome(value) ? ["value"] : []
  if (Result.isResult(value)) return Result.isSuccess(value) ? ["success"] : ["failure"]
  if (BigDecimal.isBigDecimal(value)) return ["value", "scale"]
  if (Duration.isDuration(value)) return ["value"]
  if (DateTime.isDateTime(value)) return DateTime.isZoned(value) ? ["epochMilliseconds", "zone"] : ["epochMilliseconds"]
  if (DateTime.isTimeZone(value)) return DateTime.isTimeZoneNamed(value) ? ["id", "format"] : ["offset"]
  if (Redacted.isRedacted(value)) return ["label"]
  if (Exit.isExit(value)) return Exit.isSuccess(value) ? ["value"] : ["cause"]
  if (Cause.isCause(value)) return ["reasons"]
  if (Cause.isReason(value)) return ["_tag", "annotations", reasonFields[value._tag]]
  return unstable.find(([typeId]) => typeId in value)?.[1]
}

/** Plain objects are treated as data before any of Effect's type guards runs. */
export const valuePrototypes: Assumption = {
  dependency: "effect",
  detail: "the prototypes of its values",
  check: () =>
    [
      Option.some(0),
      Option.none(),
      Result.succeed(0),
      BigDecimal.make(0n, 0),
      Duration.zero,
      DateTime.makeUnsafe(0),
      Redacted.make(0),
      Exit.void,
      Cause.empty
    ].every((value) => effectFieldsOf(value) !== undefined)
}

/** Like `Object.keys`, without Effect's caches. */
export const namesOf = (value: object): Names => effectFieldsOf(value) ?? Object.keys(value)

/** Like `Object.values`, without Effect's caches. */
export const valuesOf = (value: object): ReadonlyArray<unknown> =>
  effectFieldsOf(value)?.map((name) => Reflect.get(value, name)) ?? Object.values(value)
