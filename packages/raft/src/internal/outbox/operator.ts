/**
 * The operations with which an operator sees a queue, and retries or deletes its items. Their schemas are the same for
 * every queue, so a tool needs no code of the application.
 *
 * Old logs replay the commands, so a different behavior needs a new name.
 */
import * as Iterable from "effect/Iterable"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Table from "../../Table.ts"
import { level6, level6Capability } from "../capabilities/serviceCapabilities.ts"
import { command, query } from "../service/definition/serviceDefinition.ts"
import { moveTo } from "./clockSteps.ts"
import {
  cancel,
  countOf,
  firstDue,
  get,
  isClaimed,
  put,
  queueIn,
  retry,
  type Row,
  type State,
  type Stored
} from "./queue.ts"

export const namesOf = (field: string) => ({
  overview: `${field}.overview1`,
  retry: `${field}.retry1`,
  delete: `${field}.delete1`,
  deadIds: `${field}.deadIds1`,
  retryItems: `${field}.retry2`,
  deleteItems: `${field}.delete2`
})

/** The feature level from which members accept `retryItems` and `deleteItems`. */
export const itemsLevel = level6

/** The most dead letters in one overview, and the most items in one command. */
export const maxLimit = 1000

/** The most IDs in a reply of `deadIds`. */
const maxIds = 10_000

/** An overview lists at most this many failing heads, and as many running ones. */
const maxHeads = 10

/** A longer group is cut in an overview. */
const maxGroupLength = 200

/** An item that is first in its group, or has no group. */
const Head = Schema.Struct({
  id: Schema.Int,
  attempts: Schema.Int,
  /** The cause of the last failure. */
  cause: Schema.NullOr(Schema.String),
  /** The time since the first failure. Without one, it is the time since the item became due. */
  blockedFor: Schema.Finite,
  /** The time until the next attempt; null while one runs. */
  dueIn: Schema.NullOr(Schema.Finite)
})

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
    })),
    /** Members of 0.13.0 omit it. */
    heads: Schema.optionalKey(Schema.Struct({
      /** The time since the first failure of the head that has failed for longest; 0 if none has failed. */
      failingFor: Schema.Finite,
      /** The round in which the oldest run was claimed. The queue does not store when that was. */
      oldestRound: Schema.NullOr(Schema.Int),
      /** The heads that have failed or run for longest, oldest first. `limit` applies to them too. */
      oldest: Schema.Array(Head)
    }))
  })
})

export type Overview = typeof overview.success.Type

/** The IDs of the dead letters above `after`, in ascending order. An empty reply ends the list. */
export const deadIds = query({ payload: { after: Schema.Int }, success: Schema.Array(Schema.Int) })

/** The definition of `retry` and `delete`. They change nothing unless the item is a dead letter. */
export const change = command({
  payload: { id: Schema.Int },
  success: Schema.Literals(["Done", "NotFound", "NotDead"])
})

/** A retry is refused if the item is `Running`, or `Behind` another item of its group. */
const Outcome = Schema.Literals(["Done", "NotFound", "Running", "Behind"])

export type Outcome = typeof Outcome.Type

/** The definition of `retryItems` and `deleteItems`. They go through `ids` in order, and reply with each outcome. */
export const changeItems = {
  ...command({
    payload: {
      ids: Schema.Array(Schema.Int).check(Schema.isMaxLength(maxLimit)),
      /** Treats every other item as `NotFound`. A dead letter may have been retried since it was listed. */
      isDeadOnly: Schema.Boolean
    },
    success: Schema.Array(Outcome)
  }),
  requires: level6Capability
}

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

const headOf = (id: number, row: Row, now: number): typeof Head.Type => {
  const { cause, crashes, dueAt, failedAt, failingFor, failures } = row
  const since = failedAt === null ? dueAt : failedAt - failingFor
  const dueIn = isClaimed(row) ? null : Math.max(0, dueAt - now)
  return { id, attempts: failures + crashes, cause, blockedFor: Math.max(0, now - since), dueIn }
}

/** Reads only the start of two indexes, so that its cost does not depend on the length of the queue. */
const headsOf = ({ rows }: Stored, limit: number, now: number): NonNullable<Overview["heads"]> => {
  const failing = Table.page(rows, "byFailure", { limit: maxHeads }).entries
  const running = Table.page(rows, "byStatus", { prefix: ["claimed"], limit: maxHeads }).entries
  const [first] = failing
  return {
    failingFor: first === undefined ? 0 : headOf(...first, now).blockedFor,
    oldestRound: running[0]?.[1].round ?? null,
    oldest: Array.from(new Map([...failing, ...running]), ([id, row]) => headOf(id, row, now))
      .sort((one, other) => other.blockedFor - one.blockedFor)
      .slice(0, Math.max(0, limit))
  }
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
    })),
    heads: headsOf(queue, limit, now)
  }
}

const deadIdsOf = ({ rows }: Stored, after: number): ReadonlyArray<number> => {
  const dead = Table.range(rows, "byStatus", { prefix: ["dead"], from: ["dead", 0, after + 1] })
  return Array.from(Iterable.take(dead, maxIds), ([id]) => id)
}

/** The replay check compares source text, which a new build of the library may change. */
const withoutSource = <Handler extends object>(handler: Handler) => Object.assign(handler, { toString: () => "" })

const onDeadLetter = (field: string, apply: (queue: Stored, id: number) => Stored) =>
  withoutSource((state: State, { id }: typeof change.payload.Type, _: unknown, now: number) => {
    const queue = queueIn(state, field)
    const row = get(queue, id)
    if (row?.status !== "dead") return [state, row === undefined ? "NotFound" : "NotDead"]
    return [{ ...state, [field]: apply(moveTo(queue, now), id) }, "Done"]
  })

type ItemChange = (queue: Stored, id: number, row: Row) => readonly [Stored, Outcome]

/** An item that waits for its next attempt keeps its count of failures, so its schedule continues. */
const runNow: ItemChange = (queue, id, row) => {
  if (row.status === "dead") return [retry(queue, id), "Done"]
  if (row.status === "ready") return [put(queue, id, { ...row, dueAt: Math.min(row.dueAt, queue.now) }), "Done"]
  return [queue, isClaimed(row) ? "Running" : "Behind"]
}

const skip: ItemChange = (queue, id) => [cancel(queue, id), "Done"]

const onItems = (field: string, apply: ItemChange) =>
  withoutSource((state: State, { ids, isDeadOnly }: typeof changeItems.payload.Type, _: unknown, now: number) => {
    let queue = moveTo(queueIn(state, field), now)
    const outcomes = ids.map((id): Outcome => {
      const row = get(queue, id)
      if (row === undefined || isDeadOnly && row.status !== "dead") return "NotFound"
      const [next, outcome] = apply(queue, id, row)
      queue = next
      return outcome
    })
    return [outcomes.includes("Done") ? { ...state, [field]: queue } : state, outcomes]
  })

export const operationsOf = (field: string) => {
  const names = namesOf(field)
  return {
    commands: {
      [names.retry]: change,
      [names.delete]: change,
      [names.retryItems]: changeItems,
      [names.deleteItems]: changeItems
    },
    queries: { [names.overview]: overview, [names.deadIds]: deadIds },
    handlers: {
      [names.retry]: onDeadLetter(field, retry),
      [names.delete]: onDeadLetter(field, cancel),
      [names.retryItems]: onItems(field, runNow),
      [names.deleteItems]: onItems(field, skip),
      [names.deadIds]: (state: State, { after }: typeof deadIds.payload.Type) =>
        deadIdsOf(queueIn(state, field), after),
      [names.overview]: (state: State, payload: typeof overview.payload.Type, _: unknown, now: number) =>
        overviewOf(queueIn(state, field), payload, now)
    }
  }
}
