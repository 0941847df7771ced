/** Operator queries about requests and workflows. Each returns one page that is cheap to compute. */
import * as SortedMap from "effect-raft/SortedMap"
import { exitOf, find } from "./indexes.ts"
import type { queries } from "./mailboxesApi.ts"
import type { MailboxesState, Request } from "./mailboxesState.ts"
import { ownerOf } from "./runnerHandlers.ts"
import { failureOf } from "./storedFailures.ts"
import { isOfWorkflow, isRun } from "./workflows.ts"

type Query<T extends keyof typeof queries> = (typeof queries)[T]["payload"]["Type"]
type Response<T extends keyof typeof queries> = (typeof queries)[T]["success"]["Type"]

/** The maximum number of requests scanned per page. */
const scanLimit = 1000

/** The maximum number of failures per page. */
const maxFailures = 100

const statusOf = (state: MailboxesState, request: Request, time: number, now: number) => {
  if (exitOf(request) === undefined) {
    const hasRunner = ownerOf(state, request.shard, now) !== undefined
    return hasRunner && request.deliverAt <= time ? "running" : "waiting"
  }
  // Count a suspended workflow as waiting. Like a finished workflow it has an exit, but it has no `keepUntil`.
  if (isRun(request) && request.keepUntil === null) return "waiting"
  return failureOf(request) === undefined ? "done" : "failed"
}

/** A workflow is counted once, by its `run` request. */
const isCounted = (request: Request): boolean => !isOfWorkflow(request) || isRun(request)

export const count = (state: MailboxesState, { after, time }: Query<"Count">, now: number): Response<"Count"> => {
  const counts = new Map<string, Response<"Count">["counts"][number]>()
  let left = scanLimit
  for (const [cursor] of SortedMap.range(state.entities, after === null ? {} : { from: after })) {
    if (left-- === 0) return { counts: [...counts.values()], next: cursor }
    const request = find(state, cursor[2])
    if (request === undefined || !isCounted(request)) continue
    const { type } = request
    const status = statusOf(state, request, time, now)
    const name = `${status} ${type}`
    counts.set(name, { type, status, count: (counts.get(name)?.count ?? 0) + 1 })
  }
  return { counts: [...counts.values()], next: null }
}

export const failures = (state: MailboxesState, { after }: Query<"Failures">): Response<"Failures"> => {
  const found: Array<Response<"Failures">["failures"][number]> = []
  let left = scanLimit
  for (const [cursor] of SortedMap.range(state.finished, after === null ? {} : { from: after })) {
    if (left-- === 0 || found.length === maxFailures) return { failures: found, next: cursor }
    const [type, at, id] = cursor
    const request = find(state, id)
    const failure = request && isCounted(request) ? failureOf(request) : undefined
    if (request !== undefined && failure !== undefined) found.push({ type, entity: request.entity, at, failure })
  }
  return { failures: found, next: null }
}
