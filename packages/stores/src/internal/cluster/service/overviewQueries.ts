/** What operators see of requests and workflows. Each answer is a part that is quickly made. */
import * as SortedMap from "effect-raft/SortedMap"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { exitOf, find, idsOf } from "./indexes.ts"
import type { queries } from "./mailboxesApi.ts"
import type { MailboxesState, Request } from "./mailboxesState.ts"
import { ownerOf } from "./runnerHandlers.ts"
import { isOfWorkflow, isRun } from "./workflows.ts"

type Query<T extends keyof typeof queries> = (typeof queries)[T]["payload"]["Type"]
type Answer<T extends keyof typeof queries> = (typeof queries)[T]["success"]["Type"]

/** So many requests are looked at for one answer. */
const bite = 1000

/** So many failures are in one answer, each with so many characters of its reason. */
const most = { failures: 100, text: 1000 }

/** An exit as Effect stores it. The result of a workflow has the workflow's own exit. */
const Exit = Schema.Struct({
  _tag: Schema.String,
  cause: Schema.optionalKey(Schema.Array(Schema.Struct({
    _tag: Schema.String,
    error: Schema.optionalKey(Schema.Unknown),
    defect: Schema.optionalKey(Schema.Unknown)
  })))
})
const Reply = Schema.fromJsonString(Schema.Struct({ exit: Schema.Unknown }))
const Result = Schema.Struct({ value: Schema.Struct({ exit: Schema.Unknown }) })
const readReply = Schema.decodeUnknownOption(Reply)
const readExit = Schema.decodeUnknownOption(Exit)
const readResult = Schema.decodeUnknownOption(Result)

const ErrorLike = Schema.Struct({
  message: Schema.optionalKey(Schema.String),
  name: Schema.optionalKey(Schema.String),
  cause: Schema.optionalKey(Schema.Unknown)
})
const readError = Schema.decodeUnknownOption(ErrorLike)

/** Errors of Effect may have no message, but a cause that has one. */
const sentenceOf = (error: unknown): string => {
  if (typeof error === "string") return error
  const found: typeof ErrorLike.Type = Option.getOrElse(readError(error), () => ({}))
  const { cause, message = "", name = "" } = found
  if (message !== "") return message
  return (cause === undefined ? "" : sentenceOf(cause)) || name || (JSON.stringify(error) ?? "")
}

const describe = (error: unknown): string => sentenceOf(error).slice(0, most.text)

/** Returns why a request has failed; undefined if it has not. */
const failureOf = (request: Request): string | undefined => {
  const text = exitOf(request)?.text
  // Quicker: most replies are no failures, and need not be read.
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
  // A workflow that waits for something has an exit, too, and is kept without an end.
  if (isRun(request) && request.keepUntil === null) return "waiting"
  return failureOf(request) === undefined ? "done" : "failed"
}

/** The parts of a workflow do not count beside it. */
const isCounted = (request: Request): boolean => !isOfWorkflow(request) || isRun(request)

export const count = (state: MailboxesState, { after, time }: Query<"Count">, now: number): Answer<"Count"> => {
  const counts = new Map<string, Answer<"Count">["counts"][number]>()
  let left = bite
  for (const [place] of SortedMap.range(state.entities, after === null ? {} : { from: after })) {
    if (left-- === 0) return { counts: [...counts.values()], next: place }
    const request = find(state, place[2])
    if (request === undefined || !isCounted(request)) continue
    const { type } = request
    const status = statusOf(state, request, time, now)
    const name = `${status} ${type}`
    counts.set(name, { type, status, count: (counts.get(name)?.count ?? 0) + 1 })
  }
  return { counts: [...counts.values()], next: null }
}

export const failures = (state: MailboxesState, { after }: Query<"Failures">): Answer<"Failures"> => {
  const found: Array<Answer<"Failures">["failures"][number]> = []
  let left = bite
  for (const [place] of SortedMap.range(state.finished, after === null ? {} : { from: after })) {
    if (left-- === 0 || found.length === most.failures) return { failures: found, next: place }
    const [type, at, id] = place
    const request = find(state, id)
    const failure = request && isCounted(request) ? failureOf(request) : undefined
    if (request !== undefined && failure !== undefined) found.push({ type, entity: request.entity, at, failure })
  }
  return { failures: found, next: null }
}

/** A workflow that runs again takes the results of its parts. So those that have failed must run again first. */
export const failed = (state: MailboxesState, { entity, type }: Query<"Failed">): Answer<"Failed"> => {
  const ids = isOfWorkflow({ type }) ? idsOf(state, entity, "Workflow/", true) : idsOf(state, entity, type)
  const found = ids.flatMap((request) => {
    const kept = find(state, request)
    const expected = kept?.replies.at(-1)?.id
    return kept === undefined || expected === undefined || failureOf(kept) === undefined
      ? []
      : [{ request, expected, kept }]
  })
  return found.sort((one, other) => Number(isRun(one.kept)) - Number(isRun(other.kept)))
    .map(({ expected, request }) => ({ request, expected }))
}
