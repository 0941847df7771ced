/** Moves a payload's dates close to the present. A random date is millennia away, so it never passes. */
import * as DateTime from "effect/DateTime"
import type * as Random from "effect/Random"
import { date } from "../../suites/fixedDate.ts"
import { mapParts } from "./decodedValues.ts"

/** A date lies between 10 seconds and about 115 days from now. Each order of magnitude is equally likely. */
const nearest = 1e4
export const furthest = 1e10

/** Only its name marks a plain number as a time. Other numbers stay small, because a handler may loop over them. */
const timeWords = /(^|_)(at|time|timestamp|date|deadline|until|due|expiry|expires|expiration|starts?|ends?)(_|$)/i

const isTimeField = (field: string): boolean => timeWords.test(field.replace(/(?<=[a-z])(?=[A-Z])/g, "_"))

const isoDate = /^\d{4}-\d\d-\d\d(T\d\d:\d\d(:\d\d)?)?/

/** The share of the values that are near the date in a service in cluster time, whose handlers may read the clock. */
const clockShare = 0.3

/** The present as a date, and as the `now` of a command's handler. */
export interface Times {
  readonly date: number
  readonly now: number
}

export const timesAt = (clusterTime: number, hasDates: boolean): Times => ({
  date: date + clusterTime,
  now: hasDates ? date + clusterTime : clusterTime
})

export const withNearDates = (payload: unknown, times: Times, random: Random.Random): unknown => {
  const chance = (share: number) => random.nextDoubleUnsafe() < share
  const near = (millis: number): number => {
    const now = times.now !== times.date && chance(clockShare) ? times.date : times.now
    // A date that is already near comes from an earlier command, and may name a booked slot.
    if (millis > now + nearest && millis <= now + furthest && chance(0.5)) return millis
    const distance = nearest * (furthest / nearest) ** random.nextDoubleUnsafe()
    return 1000 * Math.round((now + (chance(0.1) ? -distance : distance)) / 1000)
  }
  return mapParts(payload, (part, field) => {
    if (DateTime.isDateTime(part)) return DateTime.mapEpochMillis(part, near)
    if (part instanceof Date) return new Date(near(part.getTime()))
    if (typeof part === "string") {
      return part.replace(isoDate, ({ length }) => new Date(near(Date.parse(part))).toISOString().slice(0, length))
    }
    if ((typeof part !== "number" && typeof part !== "bigint") || !isTimeField(field) || chance(0.2)) return undefined
    const time = near(Number(part)) / (chance(0.3) ? 1000 : 1)
    return typeof part === "bigint" ? BigInt(Math.round(time)) : Math.round(time)
  })
}
