/**
 * The operations with which an operator sees a queue, and retries or deletes its dead letters. Their schemas are the
 * same for every queue, so a tool needs no code of the application.
 *
 * Old logs replay the commands, so a different behavior needs a new name.
 */
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Table from "../../Table.ts"
import { command, query } from "../service/definition/serviceDefinition.ts"
import { moveTo } from "./clockSteps.ts"
import { cancel, countOf, firstDue, get, queueIn, retry, type State, type Stored } from "./queue.ts"

export const namesOf = (field: string) => ({
  overview: `${field}.overview1`,
  retry: `${field}.retry1`,
  delete: `${field}.delete1`
})

/** The most dead letters in one overview. */
export const maxLimit = 1000

/** A longer group is cut in an overview. */
const maxGroupLength = 200

/** Times are durations in milliseconds, because the service may count cluster time. */
export const overview = query({
  payload: {
    /** How many dead letters to list, oldest first. */
    limit: Schema.Int,
    /** Lists only those with a higher ID. */
    after: Schema.optionalKey(Schema.Int),
    /** Lists the newest first. */
    isBackwards: Schema.optionalKey(Schema.Boolean)
  },
  success: Schema.Struct({
    waiting: Schema.Int,
    running: Schema.Int,
    dead: Schema.Int,
    /** How long the oldest item that needs only a slot has been due; 0 if none is due. */
    oldestWaiting: Schema.Finite,
    deadLetters: Schema.Array(Schema.Struct({
      id: Schema.Int,
      group: Schema.NullOr(Schema.String),
      attempts: Schema.Int,
      cause: Schema.String,
      failedAgo: Schema.Finite
    }))
  })
})

export type Overview = typeof overview.success.Type

/** The definition of both commands. They change nothing unless the item is a dead letter. */
export const change = command({
  payload: { id: Schema.Int },
  success: Schema.Literals(["Done", "NotFound", "NotDead"])
})

/**
 * Since when the oldest item has been due. No command has given a time to the items of the initial state, so they are
 * due at 0. They are at least as old as the queue's last change, and as any item that has a time.
 */
const dueSince = (queue: Stored): number => {
  const first = Math.min(firstDue(queue, "ready"), firstDue(queue, "suspect"))
  if (first > 0) return first
  const timed = Table.first(queue.rows, "byStatus", { prefix: ["ready"], from: ["ready", 1] })
  return Math.min(queue.now > 0 ? queue.now : Infinity, Option.getOrUndefined(timed)?.[1].dueAt ?? Infinity)
}

const overviewOf = (
  queue: Stored,
  { after = 0, isBackwards = false, limit }: typeof overview.payload.Type,
  now: number
): Overview => {
  const running = countOf(queue, "claimed")
  const dead = countOf(queue, "dead")
  const page = limit < 1 ? [] : Table.page(queue.rows, "byStatus", {
    prefix: ["dead"],
    from: ["dead", 0, after + 1],
    isBackwards,
    limit: Math.min(limit, maxLimit)
  }).entries
  return {
    waiting: Table.size(queue.rows) - running - dead,
    running,
    dead,
    oldestWaiting: Math.max(0, now - dueSince(queue)),
    deadLetters: page.map(([id, { cause, crashes, failedAt, failures, group }]) => ({
      id,
      group: group?.slice(0, maxGroupLength).toWellFormed() ?? null,
      attempts: failures + crashes,
      cause: cause ?? "",
      failedAgo: Math.max(0, now - (failedAt ?? now))
    }))
  }
}

const onDeadLetter = (field: string, apply: (queue: Stored, id: number) => Stored) => {
  const handler = (state: State, { id }: typeof change.payload.Type, _: unknown, now: number) => {
    const queue = queueIn(state, field)
    const row = get(queue, id)
    if (row?.status !== "dead") return [state, row === undefined ? "NotFound" : "NotDead"]
    return [{ ...state, [field]: apply(moveTo(queue, now), id) }, "Done"]
  }
  // The replay check compares source text, which a new build of the library may change.
  return Object.assign(handler, { toString: () => "" })
}

export const operationsOf = (field: string) => {
  const names = namesOf(field)
  return {
    commands: { [names.retry]: change, [names.delete]: change },
    queries: { [names.overview]: overview },
    handlers: {
      [names.retry]: onDeadLetter(field, retry),
      [names.delete]: onDeadLetter(field, cancel),
      [names.overview]: (state: State, payload: typeof overview.payload.Type, _: unknown, now: number) =>
        overviewOf(queueIn(state, field), payload, now)
    }
  }
}
