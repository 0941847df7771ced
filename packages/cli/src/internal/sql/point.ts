/** A flag whose value is a point in the log: the index of an entry, or a time. */
import type { Point } from "@effect-raft/sql/PointInTime"
import * as Flag from "effect/cli/Flag"
import * as Option from "effect/Option"

/** A time must include its time zone, because a default zone could be wrong by hours. */
const timePattern = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d(?::\d\d(?:\.\d{1,3})?)?)(Z|[+-]\d\d:\d\d)$/

export const parse = (text: string): Option.Option<Point> => {
  if (/^\d{1,15}$/.test(text)) return Option.some({ index: Number(text) })
  const [, day = "", clock, zone] = timePattern.exec(text) ?? []
  const time = Date.parse(`${day}T${clock}${zone}`)
  // `Date.parse` accepts February 30 and rolls it over into March, so check that the date round-trips.
  return Number.isNaN(time) || !new Date(day).toISOString().startsWith(day) ? Option.none() : Option.some({ time })
}

export const flag = (name: string) =>
  Flag.String(name).pipe(
    Flag.withMetavar("ENTRY|TIME"),
    Flag.filterMap(parse, () => "the index of an entry, or a time with its zone, such as 2026-03-01T07:30:00Z")
  )
