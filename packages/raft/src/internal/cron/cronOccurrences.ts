/** Selects the occurrence that a cron job runs next. Times are Unix times in milliseconds. */
import * as Cron from "effect/Cron"
import * as DateTime from "effect/DateTime"
import * as Option from "effect/Option"

/** How late an occurrence may start without catching up. It covers an election and an expired lease. */
const maxLateness = 60_000

/** `Cron` defaults to the machine's zone, which may differ between nodes. */
const zoneOf = ({ tz }: Cron.Cron) => Option.getOrElse(tz, () => DateTime.zoneMakeOffset(0))

const zoned = (cron: Cron.Cron, time: number) => DateTime.makeZonedUnsafe(time, { timeZone: zoneOf(cron) })

/** Identifies a schedule, so that a change can be detected. */
export const keyOf = (cron: Cron.Cron): string => `${Cron.format(cron)} ${DateTime.zoneToString(zoneOf(cron))}`

/** The first occurrence after `time`. Throws if there is none, as for February 30. */
export const after = (cron: Cron.Cron, time: number): number => Cron.next(cron, zoned(cron, time)).getTime()

/** The occurrence to run after `last`. It is due unless it is later than `now`. */
export const select = (cron: Cron.Cron, catchUp: "all" | "latest" | "none", last: number, now: number): number => {
  const first = after(cron, last)
  if (catchUp === "all" || first > now) return first
  let latest = Math.max(first, Cron.prev(cron, zoned(cron, now)).getTime())
  // `Cron.prev` excludes the current second.
  while (after(cron, latest) <= now) latest = after(cron, latest)
  return catchUp === "none" && now - latest > maxLateness ? after(cron, latest) : latest
}

/** The ID of an occurrence in messages, and for `effect-raft retry`. */
export const idOf = (at: number): string => DateTime.formatIso(DateTime.makeUnsafe(at))

/** How long after its start a run is repeated whatever `catchUp` says. */
const maxRepeatDelay = 24 * 60 * 60_000

/** Whether an unfinished run was abandoned so long ago that its occurrence counts as missed, and `catchUp` skips it. */
export const isOutdated = (
  cron: Cron.Cron,
  catchUp: "all" | "latest" | "none",
  { at, startedAt }: { readonly at: number; readonly startedAt: number },
  now: number
): boolean =>
  now - startedAt > maxRepeatDelay && (catchUp === "none" || (catchUp === "latest" && after(cron, at) <= now))
