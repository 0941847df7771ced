/**
 * Reads a date that an operator has typed. `Date.parse` would guess: it takes "01.03.2027" for January, "March 1" for
 * 2001, 31 April for 1 May, and a time without a zone for local time.
 */
import * as DateTime from "effect/DateTime"
import * as Option from "effect/Option"

export const expected = "an ISO 8601 date that exists, such as 2027-03-01 or 2027-03-01T12:00:00Z"

const maxLength = 200

const months = "january february march april may june july august september october november december".split(" ")
const weekdays = "sunday monday tuesday wednesday thursday friday saturday".split(" ")

/** The hours of the zones that RFC 2822 names. */
const zoneHours = new Map(
  Object.entries({ edt: -4, est: -5, cdt: -5, cst: -6, mdt: -6, mst: -7, pdt: -7, pst: -8 })
)

const patterns = {
  region: /\[([^\]]+)\]$/,
  comment: /\(.*\)$/,
  clock: /(?:(?<=\d)t|^|[\s,])(\d\d?):(\d\d?)(?::(\d\d?)(?:\.(\d+))?)?(?!\d)(?:\s*([ap])m\b)?(?:\s*([+-][\d:]+))?/,
  zone: /(?<![a-z])(?:([ecmp][sd]t)\b|(?:z|utc?|gmt)\b(?:\s*([+-][\d:]+))?|\s([+-]\d\d:?\d\d)$)/,
  offset: /^([+-])([01]?\d|2[0-3])(?::?([0-5]\d))?$/,
  year: /^(?:\d{4}|[+-]\d{6})$/
}

/** Returns the text without the first match, followed by the groups of that match. */
const extract = (text: string, pattern: RegExp): readonly [string, ...Array<string | undefined>] => [
  text.replace(pattern, " ").trim(),
  ...pattern.exec(text)?.slice(1) ?? []
]

/** The position of a name that is abbreviated to at least three letters, or -1. */
const positionIn = (names: ReadonlyArray<string>, word: string): number =>
  names.findIndex((name) => word.length >= 3 && name.startsWith(word))

const smallNumber = (word: string): number => /^\d\d?$/.test(word) ? Number(word) : NaN

const monthAndDay = (first: string, second: string | undefined, isYearFirst: boolean): readonly [number, number] => {
  const one = smallNumber(first)
  const other = smallNumber(second ?? "1")
  const firstName = positionIn(months, first)
  const secondName = positionIn(months, second ?? "")
  if (firstName >= 0) return [firstName + 1, other]
  if (secondName >= 0) return [secondName + 1, one]
  // Before the year, either number could be the month.
  return isYearFirst || other > 12 || (one === other && second !== undefined) ? [one, other] : [NaN, NaN]
}

/** This function and the next two return milliseconds, or NaN for invalid input. */
const startOfDay = (text: string): number => {
  const all = Array.from(text.matchAll(/^[+-]\d+|\d+|[^\d\s,./-]+/g), ([word]) => word)
  const words = all.filter((word) => positionIn(weekdays, word) < 0)
  const yearAt = words.findIndex((word) => patterns.year.test(word))
  if (yearAt < 0 || words.length > 3) return NaN
  const [first = "1", second] = words.filter((_, at) => at !== yearAt)
  const [month, day] = monthAndDay(first, second, yearAt === 0)
  const date = new Date(new Date(0).setUTCFullYear(Number(words[yearAt]), month - 1, day))
  const hasWeekday = all.every((word) => [-1, date.getUTCDay()].includes(positionIn(weekdays, word)))
  return hasWeekday && date.getUTCMonth() === month - 1 && date.getUTCDate() === day ? date.getTime() : NaN
}

const timeOfDay = ([hour = "0", minute = "0", second = "0", fraction = "", half]: Array<string | undefined>) => {
  if (Number(minute) > 59 || Number(second) > 59 || (half !== undefined && Number(hour) > 12)) return NaN
  const hours = half === undefined ? Number(hour) : Number(hour) % 12 + (half === "p" ? 12 : 0)
  const seconds = (hours * 60 + Number(minute)) * 60 + Number(second)
  const millis = seconds * 1000 + Number(fraction.padEnd(3, "0").slice(0, 3))
  return millis <= 24 * 3_600_000 ? millis : NaN
}

const offsetOf = (text: string): number => {
  const [, sign, hours, minutes = "0"] = patterns.offset.exec(text) ?? []
  return (sign === "-" ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * 60_000
}

/** The zone in brackets that ends the JSON of a `DateTime.Zoned`, such as Europe/Berlin. */
export const regionOf = (text: string): string | undefined => patterns.region.exec(text.trim())?.[1]

/** Returns none if the date is ambiguous or impossible. A time without a zone is in UTC. */
export const parse = (text: string): Option.Option<DateTime.Utc> => {
  if (text.length > maxLength) return Option.none()
  const [withComment, region] = extract(text.trim(), patterns.region)
  const [withClock] = extract(withComment.toLowerCase(), patterns.comment)
  const [withZone, ...clock] = extract(withClock, patterns.clock)
  const [day, name, afterName, afterYear] = extract(withZone, patterns.zone)
  const local = startOfDay(day) + timeOfDay(clock)
  const offset = clock.at(-1) ?? afterName ?? afterYear
  if (offset !== undefined) return DateTime.make(local - offsetOf(offset))
  if (day !== withZone) return DateTime.make(local - (zoneHours.get(name ?? "") ?? 0) * 3_600_000)
  // A comment such as "(CET)" is the only sign of the zone that was meant.
  if (/\((?!(?:utc|gmt)\))/i.test(text)) return Option.none()
  if (region === undefined) return DateTime.make(local)
  const zoned = DateTime.makeZoned(local, { timeZone: region, adjustForTimeZone: true, disambiguation: "reject" })
  return Option.map(zoned, DateTime.toUtc)
}
