/** Converts the times of a queue. Old logs replay these functions, so their results must never change. */
import * as DateTime from "effect/DateTime"
import * as Iterable from "effect/Iterable"
import * as Predicate from "effect/Predicate"
import * as ItemTimes from "../service/seal/itemTimes.ts"
import { put, type Stored } from "./queue.ts"

export type Time = number | Date | DateTime.DateTime

export const toMillis = (at: Time): number => {
  const millis = DateTime.isDateTime(at) ? DateTime.toEpochMillis(at) : Predicate.isDate(at) ? at.getTime() : at
  if (Number.isFinite(millis)) ItemTimes.check(millis, typeof at !== "number")
  return millis
}

/** Moves every stored time from cluster time to dates. */
export const toDates = (queue: Stored, toDate: (clusterTime: number) => number): Stored =>
  Iterable.reduce(
    queue.rows,
    { ...queue, now: toDate(queue.now) },
    (rest, [id, row]) =>
      put(rest, id, { ...row, dueAt: toDate(row.dueAt), failedAt: row.failedAt === null ? null : toDate(row.failedAt) })
  )
