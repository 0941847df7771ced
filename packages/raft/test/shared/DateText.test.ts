import { assert, it } from "@effect/vitest"
import { DateTime, Option } from "effect"
import { parse, zoneOf } from "../../src/shared/DateText.ts"

const millisOf = (text: string) => Option.getOrUndefined(Option.map(parse(text), DateTime.toEpochMillis))

it.each(Object.entries({
  "2027-01-01T00:00Z": ["2027-01-01", " 2027-01-01 ", "2026-12-31T24:00"],
  "2027-03-01T12:00Z": [
    "2027-03-01T12:00",
    "2027-03-01 12:00:00.000999",
    "2027-03-01 17:30:00+05:30",
    "2027-03-01T17:30:00+0530",
    "2027-03-01T12:00:00+0000",
    "2027-03-01 04:00:00-08",
    "2027-03-01T13:00[Europe/Berlin]",
    "2027-03-01T13:00:00.000+01:00[Europe/Berlin]"
  ],
  "0050-03-01T00:00Z": ["0050-03-01"],
  "-000001-03-01T00:00Z": ["-000001-03-01"]
}))("reads the spellings of %s", (iso, texts) => {
  for (const text of texts) assert.strictEqual(millisOf(text), Date.parse(iso), text)
})

it.each([
  ["ambiguous", ["01.03.2027", "3/1/2027", "March 1", "1 Mar 27", "27-03-01", "7", "12:00", "", "lot 2027"]],
  ["in another format", ["2027/3/25", "March 25, 2027", "Mon, 01 Mar 2027 12:00:00 GMT", "2027"]],
  ["impossible", ["2027-04-31", "Feb 29 2027", "2027-13-01", "2027-03-01T24:01", "2027-03-01T12:60", "Tue 1 Mar 2027"]],
  ["in an unknown zone", ["2027-03-01 12:00 CET", "2027-03-01 12:00 (CET)", "2027-03-01T12:00+25:00"]],
  ["skipped or repeated in its zone", ["2027-03-28T02:30[Europe/Berlin]", "2027-10-31T02:30[Europe/Berlin]"]]
])("rejects a date that is %s", (_, texts) => {
  for (const text of texts) assert.isUndefined(millisOf(text), text)
})

it("finds the zone of a date in its region, or else in its offset", () => {
  const ends = ["+0800", "-08", "+05:30", "Z", "+01:00[Europe/Berlin]", ""]
  const zones = ends.map((end) => zoneOf(`2027-03-01T12:00${end}`))
  assert.deepStrictEqual(zones, ["+08:00", "-08:00", "+05:30", "+00:00", "Europe/Berlin", undefined])
})
