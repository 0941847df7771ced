/** Tests the selection of occurrences in time zones. */
import { assert, it, vi } from "@effect/vitest"
import { Cron } from "effect"
import { isOutdated, keyOf, select } from "../../../src/internal/cron/cronOccurrences.ts"

const utc = (time: string) => Date.parse(`2026-${time}Z`)
const nightly = Cron.parseUnsafe("30 2 * * *", "Europe/Berlin")

it.each(
  [
    ["a skipped time runs an hour later", "all", "03-28T01:30", "03-28T02:00", "03-29T01:30"],
    ["a skipped time is caught up", "latest", "03-20T01:30", "03-29T01:45", "03-29T01:30"],
    ["a skipped time is awaited", "none", "03-20T01:30", "03-29T01:10", "03-29T01:30"],
    ["a repeated time runs at its first instant", "latest", "10-20T00:30", "10-25T01:45", "10-25T00:30"],
    ["a repeated time runs once", "latest", "10-25T00:30", "10-25T01:15", "10-26T01:30"],
    ["the current second is due", "none", "01-01T01:30", "01-09T01:30:00.005", "01-09T01:30"],
    ["the start's milliseconds are dropped", "all", "01-01T01:29:59.500", "01-01T01:29:59.500", "01-01T01:30"]
  ] as const
)("%s", (_, catchUp, last, now, expected) => {
  assert.strictEqual(select(nightly, catchUp, utc(last), utc(now)), utc(expected))
})

it("a schedule without a zone uses UTC instead of the machine's zone", ({ onTestFinished }) => {
  vi.stubEnv("TZ", "Asia/Tokyo")
  onTestFinished(() => void vi.unstubAllEnvs())
  assert.strictEqual(select(Cron.parseUnsafe("0 4 * * *"), "all", utc("01-01T00:00"), 0), utc("01-01T04:00"))
})

it("the same times in another zone are another schedule", () => {
  assert.notStrictEqual(keyOf(nightly), keyOf(Cron.parseUnsafe("30 2 * * *", "Asia/Tokyo")))
})

it("an unfinished run is still repeated if it has started recently, or is the latest occurrence", () => {
  const [at, now] = [utc("01-01T01:30"), utc("01-09T00:00")]
  assert.isFalse(isOutdated(nightly, "latest", { at, startedAt: now - 1000 }, now))
  assert.isFalse(isOutdated(Cron.parseUnsafe("30 1 1 * *"), "latest", { at, startedAt: at }, now))
})
