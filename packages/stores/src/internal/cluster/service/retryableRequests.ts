/**
 * Selects the requests that run again when an operator retries failed work.
 *
 * A retried workflow replays the stored results of its activities, so the activity that made it fail must run again. An
 * activity whose failure the workflow caught must not: it could succeed in addition to its fallback. Effect does not
 * record which failures were caught, so this is inferred from the order of the requests and from their errors.
 */
import * as Json from "effect-raft/shared/Json"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { isFinal } from "../messages/encodeEnvelopes.ts"
import { exitOf, find, idsOf } from "./indexes.ts"
import type { Payload } from "./mailboxesApi.ts"
import type { MailboxesState, Request } from "./mailboxesState.ts"
import { errorsOf } from "./storedFailures.ts"
import { readReply } from "./storedJson.ts"
import { isOfWorkflow, isRun } from "./workflows.ts"

type Stored = Request & { readonly id: string }

const ActivityRequest = Schema.Struct({ payload: Schema.Struct({ name: Schema.String, attempt: Schema.Int }) })
const decodeActivity = Schema.decodeUnknownOption(ActivityRequest)
const parse = Option.liftThrowable(Json.parse)

/** Whether `later` was created after the exit of `earlier`. Request and reply IDs increase with time. */
const startedAfter = (later: Stored, earlier: Stored): boolean =>
  BigInt(later.id) > BigInt(exitOf(earlier)?.id ?? earlier.id)

const isActivity = ({ tag }: Request): boolean => tag === "activity"

const hasFailed = (request: Request): boolean => errorsOf(request) !== undefined

const hasResult = (request: Request): boolean => {
  const exit = exitOf(request)
  return exit !== undefined && isFinal(readReply(exit.text))
}

/** The activities in the order of their start, without the attempts that `Activity.retry` has superseded. */
const lastAttempts = (requests: ReadonlyArray<Stored>): ReadonlyArray<Stored> => {
  const last = new Map<string, readonly [attempt: number, Stored]>()
  for (const request of requests.filter(isActivity)) {
    const payload = Option.getOrUndefined(Option.flatMap(parse(request.text), decodeActivity))?.payload
    const { attempt = 0, name = request.id } = payload ?? {}
    if (attempt >= (last.get(name)?.[0] ?? 0)) last.set(name, [attempt, request])
  }
  return Array.from(last.values(), ([, request]) => request).sort((one, other) => one.place - other.place)
}

/**
 * The failed activities after which the workflow started no further activity. If there are none, a cleanup activity may
 * have followed the failure, so this returns the last activity whose error is part of the workflow's error.
 */
const uncaught = (run: Stored, activities: ReadonlyArray<Stored>): ReadonlyArray<Stored> => {
  const newest = activities.at(-1) ?? run
  const withErrors = activities.filter((each) => (errorsOf(each)?.length ?? 0) > 0)
  const latest = withErrors.filter((each) => each === newest || !startedAfter(newest, each))
  if (latest.length > 0) return latest
  const outcome = exitOf(run)?.text ?? ""
  const isInOutcome = (error: unknown) => outcome.includes(JSON.stringify(error ?? null))
  const cause = withErrors.findLast((each) => errorsOf(each)?.some(isInOutcome) === true)
  if (cause === undefined) return []
  // If a later activity has no result, an interrupted retry has already reset the real cause.
  return activities.every((each) => !startedAfter(each, cause) || hasResult(each)) ? [cause] : []
}

/** The run comes last, so that it replays only after its activities were reset. */
const ofWorkflow = (requests: ReadonlyArray<Stored>): ReadonlyArray<Stored> => {
  const run = requests.find(isRun)
  if (run === undefined || exitOf(run) === undefined || (hasResult(run) && !hasFailed(run))) return []
  const activities = lastAttempts(requests)
  const interrupted = activities.filter((each) => errorsOf(each)?.length === 0)
  const others = requests.filter((each) => each !== run && !isActivity(each))
  return [...uncaught(run, activities), ...interrupted, ...others, run]
}

export const failed = (state: MailboxesState, { entity, type }: Payload<"Failed">) => {
  const isWorkflow = isOfWorkflow({ type })
  const requests = idsOf(state, entity, isWorkflow ? "Workflow/" : type, isWorkflow).flatMap((id) => {
    const request = find(state, id)
    return request === undefined ? [] : [{ ...request, id }]
  })
  return (isWorkflow ? ofWorkflow(requests) : requests).filter(hasFailed)
    .map(({ id, replies }) => ({ request: id, expected: replies.at(-1)?.id ?? "" }))
}
