/**
 * What the hash adds for Effect's dates, durations and decimals if it has no schema for them. This is the `toJSON` of
 * Effect 4.1, which is meant for debugging and may change in any release.
 */
import * as BigDecimal from "effect/BigDecimal"
import * as DateTime from "effect/DateTime"
import * as Duration from "effect/Duration"

const ofDuration = ({ value }: Duration.Duration): object => ({
  _id: "Duration",
  _tag: value._tag,
  ...value._tag === "Millis" && { millis: value.millis },
  ...value._tag === "Nanos" && { nanos: String(value.nanos) }
})

/** Returns undefined for any other value. */
export const inspectedJson = (value: object): unknown => {
  if (BigDecimal.isBigDecimal(value)) return { _id: "BigDecimal", value: String(value.value), scale: value.scale }
  if (Duration.isDuration(value)) return ofDuration(value)
  if (DateTime.isDateTime(value)) return DateTime.toDateUtc(value).toJSON()
  if (DateTime.isTimeZoneNamed(value)) return { _id: "TimeZone", _tag: "Named", id: value.id }
  return DateTime.isTimeZoneOffset(value) ? { _id: "TimeZone", _tag: "Offset", offset: value.offset } : undefined
}
