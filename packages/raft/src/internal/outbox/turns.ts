/**
 * The order in which the due heads of a queue get its slots: the oldest first, unless the queue is jammed.
 *
 * A receiver that hangs can put a thousand heads in line, each of which holds a slot until its timeout. Half of the
 * slots then go to the newest heads that have not failed, so that other receivers do not wait for that whole line.
 * Old logs replay this order, so it must never change.
 */
import * as Iterable from "effect/Iterable"
import * as Table from "../../Table.ts"
import { running } from "../primitives/handlerInputs.ts"
import { countOf, firstDue, type Row, type Stored } from "./queue.ts"

/** A queue is jammed if a head has waited for a slot for longer than this many milliseconds. */
const patience = 60_000

/** The most heads that one search for newcomers visits. */
const maxVisited = 1000

export const readyHeads = (queue: Stored, concurrency: number): Iterable<[number, Row]> => {
  const { now, rows } = queue
  const due = (isBackwards: boolean) =>
    Table.range(rows, "byStatus", { prefix: ["ready"], to: ["ready", now, Infinity], isBackwards })
  const since = firstDue(queue, "ready")
  const free = concurrency - countOf(queue, "claimed")
  if (!running.hasLevel6 || free <= 0 || now - since <= patience) return due(false)
  const isAhead = ([, { dueAt }]: [number, Row]) => dueAt > since
  const ahead = Iterable.countBy(Table.range(rows, "byStatus", { prefix: ["claimed"] }), isAhead)
  const newest = Iterable.takeWhile(Iterable.take(due(true), maxVisited), isAhead)
  const share = Math.min(free, Math.floor(concurrency / 2) - ahead)
  const newcomers = new Map(
    share > 0 ? Iterable.take(Iterable.filter(newest, ([, { failures }]) => failures === 0), share) : []
  )
  return Iterable.appendAll(newcomers, Iterable.filter(due(false), ([id]) => !newcomers.has(id)))
}
