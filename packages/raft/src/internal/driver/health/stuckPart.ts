/** Raises an alarm while a call to a part does not return. A part with `StuckEntries` reports that itself instead. */
import * as Effect from "effect/Effect"
import type { PartSet, RunningCall } from "../partSet.ts"
import type { Alarms } from "./alarms.ts"

/** A call is stuck after this many polls, one per second. Counting polls excludes the time of a paused process. */
const stuckSeconds = 30

const prefix = "part "

/** The number of characters of a part's ID that fit into an alarm. */
const maxIdLength = 190

const subjectOf = ({ part }: RunningCall): string => prefix + part.slice(0, maxIdLength)

/** Whether a `stuck` alarm with this subject belongs to this monitor. */
export const isSubject = (about: string): boolean => about.startsWith(prefix)

const messageOf = ({ part, work }: RunningCall): string =>
  `${part.slice(0, maxIdLength)} has not finished ${work} within ${stuckSeconds} seconds, and its later commands and `
  + "queries are waiting. If it will not finish, fix the cause and restart this node"

export const run = Effect.fnUntraced(
  function*(parts: PartSet | undefined, alarms: Pick<Alarms, "all" | "has" | "raise" | "resolve">) {
    if (parts === undefined) return yield* Effect.never
    let ages = new Map<RunningCall, number>()
    while (true) {
      yield* Effect.sleep(1000)
      const before = ages
      ages = new Map(parts.running().map((call) => [call, (before.get(call) ?? -1) + 1]))
      const stuck = [...ages].flatMap(([call, age]) => age >= stuckSeconds ? [call] : [])
      for (const { about, kind } of alarms.all) {
        if (kind !== "stuck" || !isSubject(about)) continue
        if (!stuck.some((call) => subjectOf(call) === about)) alarms.resolve("stuck", about)
      }
      for (const call of stuck) {
        if (alarms.has("stuck", subjectOf(call))) continue
        alarms.raise("stuck", subjectOf(call), messageOf(call))
        yield* Effect.logError(messageOf(call))
      }
    }
  }
)
