/** Operator queries about requests and workflows. Each returns one page that is cheap to compute. */
import * as Json from "effect-raft/shared/Json"
import * as SortedMap from "effect-raft/SortedMap"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { exitOf, find, idsOf } from "./indexes.ts"
import type { queries } from "./mailboxesApi.ts"
import type { MailboxesState, Request } from "./mailboxesState.ts"
import { ownerOf } from "./runnerHandlers.ts"
import { isOfWorkflow, isRun } from "./workflows.ts"

type Query<T extends keyof typeof queries> = (typeof queries)[T]["payload"]["Type"]
type Response<T extends keyof typeof queries> = (typeof queries)[T]["success"]["Type"]

/** The maximum number of requests scanned per page. */
const scanLimit = 1000

/** The maximum number of failures per page, and of characters per failure reason. */
const pageLimits = { failures: 100, text: 1000 }

/** An exit as Effect stores it. A workflow's result wraps the workflow's own exit. */
const Exit = Schema.Struct({
  _tag: Schema.String,
  cause: Schema.optionalKey(Schema.Array(Schema.Struct({
    _tag: Schema.String,
    error: Schema.optionalKey(Schema.Unknown),
    defect: Schema.optionalKey(Schema.Unknown)
  })))
})
const Reply = Schema.Struct({ exit: Schema.Unknown })
const Result = Schema.Struct({ value: Schema.Struct({ exit: Schema.Unknown }) })
const ActivityRequest = Schema.Struct({ payload: Schema.Struct({ name: Schema.String, attempt: Schema.Int }) })
const parse = Option.liftThrowable(Json.parse)
const readReply = (text: string) => Option.flatMap(parse(text), Schema.decodeUnknownOption(Reply))
const readActivity = (text: string) => Option.flatMap(parse(text), Schema.decodeUnknownOption(ActivityRequest))
const readExit = Schema.decodeUnknownOption(Exit)
const readResult = Schema.decodeUnknownOption(Result)

const ErrorLike = Schema.Struct({
  message: Schema.optionalKey(Schema.String),
  name: Schema.optionalKey(Schema.String),
  cause: Schema.optionalKey(Schema.Unknown)
})
const readError = Schema.decodeUnknownOption(ErrorLike)

/** Extracts an error's message. Effect errors may have a message only in their cause. */
const messageOf = (error: unknown): string => {
  if (typeof error === "string") return error
  const found: typeof ErrorLike.Type = Option.getOrElse(readError(error), () => ({}))
  const { cause, message = "", name = "" } = found
  if (message !== "") return message
  return (cause === undefined ? "" : messageOf(cause)) || name || (JSON.stringify(error) ?? "")
}

const describe = (error: unknown): string => messageOf(error).slice(0, pageLimits.text)

/** Returns a request's failure reason, or undefined if it has not failed. */
const failureOf = (request: Request): string | undefined => {
  const text = exitOf(request)?.text
  // Faster: most replies are not failures and need no parsing.
  if (text?.includes(`"Failure"`) !== true) return undefined
  const reply = Option.getOrUndefined(readReply(text))?.exit
  const exit = isOfWorkflow(request) ? Option.getOrUndefined(readResult(reply))?.value.exit ?? reply : reply
  const found = Option.getOrUndefined(readExit(exit))
  if (found?._tag !== "Failure") return undefined
  const reason = found.cause?.find(({ _tag }) => _tag !== "Interrupt")
  return reason === undefined ? "it was interrupted" : describe(reason.error ?? reason.defect)
}

const statusOf = (state: MailboxesState, request: Request, time: number, now: number) => {
  if (exitOf(request) === undefined) {
    const hasRunner = ownerOf(state, request.shard, now) !== undefined
    return hasRunner && request.deliverAt <= time ? "running" : "waiting"
  }
  // A suspended workflow also has an exit, but no expiry.
  if (isRun(request) && request.keepUntil === null) return "waiting"
  return failureOf(request) === undefined ? "done" : "failed"
}

/** A workflow's other requests are not counted separately from its run. */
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
    if (left-- === 0 || found.length === pageLimits.failures) return { failures: found, next: cursor }
    const [type, at, id] = cursor
    const request = find(state, id)
    const failure = request && isCounted(request) ? failureOf(request) : undefined
    if (request !== undefined && failure !== undefined) found.push({ type, entity: request.entity, at, failure })
  }
  return { failures: found, next: null }
}

/**
 * Omits the attempts of an activity that `Activity.retry` has superseded. Rerunning one would repeat an activity that
 * later succeeded, or leave the later attempts waiting for a workflow that no longer reaches them.
 */
const withoutEarlierAttempts = (state: MailboxesState, ids: ReadonlyArray<string>): ReadonlyArray<string> => {
  const requests = ids.map((id) => {
    const stored = find(state, id)
    const activity = stored?.tag === "activity" ? Option.getOrUndefined(readActivity(stored.text))?.payload : undefined
    return { id, activity }
  })
  const last = new Map<string, number>()
  for (const { activity } of requests) {
    if (activity !== undefined) last.set(activity.name, Math.max(activity.attempt, last.get(activity.name) ?? 0))
  }
  return requests
    .filter(({ activity }) => activity === undefined || activity.attempt === last.get(activity.name))
    .map(({ id }) => id)
}

/** A retried workflow reuses the results of its activities, so failed activities must be retried first. */
export const failed = (state: MailboxesState, { entity, type }: Query<"Failed">): Response<"Failed"> => {
  const ids = isOfWorkflow({ type })
    ? withoutEarlierAttempts(state, idsOf(state, entity, "Workflow/", true))
    : idsOf(state, entity, type)
  const found = ids.flatMap((request) => {
    const stored = find(state, request)
    const expected = stored?.replies.at(-1)?.id
    return stored === undefined || expected === undefined || failureOf(stored) === undefined
      ? []
      : [{ request, expected, stored }]
  })
  return found.sort((one, other) => Number(isRun(one.stored)) - Number(isRun(other.stored)))
    .map(({ expected, request }) => ({ request, expected }))
}
