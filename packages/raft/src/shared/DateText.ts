/**
 * Reads a date that a person has typed in ISO 8601. `Date.parse` would guess at any other form: it takes
 * "01.03.2027" for January, 31 April for 1 May, and a time without a zone for local time.
 */
import * as DateTime from "effect/DateTime"
import * as Option from "effect/Option"

export const expected = "an ISO 8601 date that exists, such as 2027-03-01 or 2027-03-01T12:00:00Z"

const iso =
  /^((?:\d{4}|[+-]\d{6})-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?)(Z|[+-]\d\d(?::?\d\d)?)?)?(?:\[(.+)\])?$/

/** `Date.parse` is specified only for an offset with a colon and minutes. */
const withMinutes = (offset: string | undefined) =>
  offset?.replace(/(\d\d):?(\d\d)?/, (_, hours: string, minutes = "00") => `${hours}:${minutes}`)

/** The zone of a `DateTime.Zoned`: the region in brackets, such as Europe/Berlin, or else the offset. */
export const zoneOf = (text: string): string | undefined => {
  const [, , , offset, region] = iso.exec(text.trim()) ?? []
  return region ?? (offset === "Z" ? "+00:00" : withMinutes(offset))
}

/** Returns none if the date is ambiguous or impossible. A time without a zone is in UTC. */
export const parse = (text: string): Option.Option<DateTime.Utc> => {
  const [, day = "", clock = "00:00", offset, timeZone] = iso.exec(text.trim()) ?? []
  if (new Date(day).toJSON()?.startsWith(day) !== true) return Option.none()
  const millis = Date.parse(`${day}T${clock}${withMinutes(offset) ?? "Z"}`)
  if (offset !== undefined || timeZone === undefined) return DateTime.make(millis)
  const zoned = DateTime.makeZoned(millis, { timeZone, adjustForTimeZone: true, disambiguation: "reject" })
  return Option.map(zoned, DateTime.toUtc)
}
