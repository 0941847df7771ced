/**
 * Corrects a queue's times after the date has stepped back. Items that were due stay due, a retry keeps its remaining
 * delay, and an `at` that had not come yet stays.
 *
 * The first write after a step only records it. The exchanges then correct the rows in batches, so no command scans the
 * queue. Old logs replay these functions, so their results must never change.
 */
import * as SortedMap from "../../SortedMap.ts"
import { maxStandstill } from "../clocks/calendar.ts"
import { running } from "../primitives/handlerInputs.ts"
import { isClaimed, put, type Row, type Step, type Stored } from "./queue.ts"

/** The most rows that one exchange visits. */
const batchSize = 1000

/** The most steps that wait for a worker. The oldest is dropped. */
const maxSteps = 8

/** Gives a queue the time of a command. Every command that changes a queue must call it first. */
export const moveTo = (queue: Stored, now: number): Stored => {
  if (now >= queue.now || !running.hasLevel6) return { ...queue, now }
  const step: Step = { from: queue.now, to: now, nextId: 0, lastId: queue.lastId }
  return { ...queue, now, steps: [...queue.steps ?? [], step].slice(-maxSteps) }
}

/** Whether an exchange has a step to record or to correct. A query's date may lag behind that of the commands. */
export const needsExchange = (queue: Stored, now: number): boolean =>
  queue.steps !== undefined || now < queue.now - maxStandstill

const corrected = (row: Row, { from, to }: Step, now: number): Row => {
  const { dueAt, failedAt } = row
  const hasFailedSince = failedAt !== null && to <= failedAt && failedAt <= now
  const isExplicit = failedAt === null && !isClaimed(row) && dueAt > from
  if (hasFailedSince || isExplicit || Math.max(dueAt, failedAt ?? dueAt) <= now) return row
  const back = (time: number) => time > now ? time - (from - to) : time
  return { ...row, dueAt: back(dueAt), failedAt: failedAt === null ? null : back(failedAt) }
}

/** Corrects the next rows for the oldest step. */
export const correctBatch = (queue: Stored): Stored => {
  const { steps, ...others } = queue
  if (steps === undefined) return queue
  const [step, ...later] = steps
  if (step === undefined) return others
  let rest: Stored = others
  let left = batchSize
  for (const [id, row] of SortedMap.range(queue.rows, { from: step.nextId, to: step.lastId + 1 })) {
    if (left-- === 0) return { ...rest, steps: [{ ...step, nextId: id }, ...later] }
    const next = corrected(row, step, queue.now)
    if (next !== row) rest = put(rest, id, next)
  }
  return later.length === 0 ? rest : { ...rest, steps: later }
}
