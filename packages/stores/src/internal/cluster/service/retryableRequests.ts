/**
 * Selects the requests that run again when an operator retries failed work.
 *
 * A retried workflow replays the stored results of its activities, so the activity that made it fail must run again. If
 * the workflow caught an activity's failure, that activity must not run again: if the rerun succeeded, the activity and
 * its fallback would both take effect. Effect does not record which failures were caught, so this module guesses from
 * the order of the requests and from their errors. The operator can name the activities instead.
 */
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { isFinal } from "./encodeEnvelopes.ts"
import { exitOf, find, idsOf } from "./indexes.ts"
import type { Payload } from "./mailboxesApi.ts"
import type { MailboxesState, Request } from "./mailboxesState.ts"
import { errorsOf, hasTypedError, isInExitOf } from "./storedFailures.ts"
import { readReply } from "./storedJson.ts"
import { isOfWorkflow, isRun, workflow } from "./workflows.ts"

type Stored = Request & { readonly id: string }
type Activity = Stored & { readonly name: string }

const ActivityRequest = Schema.Struct({ payload: Schema.Struct({ name: Schema.String, attempt: Schema.Int }) })
const decodeActivity = Schema.decodeUnknownOption(ActivityRequest)
const parse = Option.liftThrowable(JSON.parse)

const exitIdOf = (request: Stored): bigint => BigInt(exitOf(request)?.id ?? request.id)

/** Whether `later` was created after the exit of `earlier`. Request and reply IDs increase with time. */
const startedAfter = (later: Stored, earlier: Stored): boolean => BigInt(later.id) > exitIdOf(earlier)

const isActivity = ({ tag }: Request): boolean => tag === "activity"

const hasFailed = (request: Request): boolean => errorsOf(request) !== undefined

const hasResult = (request: Request): boolean => {
  const exit = exitOf(request)
  return exit !== undefined && isFinal(readReply(exit.text))
}

/** The last attempt of each activity, ordered by start. `Activity.retry` stores one request per attempt. */
const lastAttempts = (requests: ReadonlyArray<Stored>): ReadonlyArray<Activity> => {
  const last = new Map<string, readonly [attempt: number, Stored]>()
  for (const request of requests.filter(isActivity)) {
    const payload = Option.getOrUndefined(Option.flatMap(parse(request.text), decodeActivity))?.payload
    const { attempt = 0, name = request.id } = payload ?? {}
    if (attempt >= (last.get(name)?.[0] ?? 0)) last.set(name, [attempt, request])
  }
  return Array.from(last, ([name, [, request]]) => ({ ...request, name })).sort((one, other) => one.place - other.place)
}

const hasError = (request: Request): boolean => (errorsOf(request)?.length ?? 0) > 0

/**
 * Guesses which activity made the workflow fail. The first match wins:
 *
 * 1. The latest activity whose error appears in the workflow's error.
 * 2. If the workflow failed with a typed error: the activity that failed last.
 * 3. No activity. The workflow's own code probably failed.
 */
const causeOf = (run: Stored, activities: ReadonlyArray<Stored>): Stored | undefined => {
  const failures = activities.filter(hasError).sort((one, other) => Number(exitIdOf(one) - exitIdOf(other)))
  const isInExit = isInExitOf(run)
  return failures.findLast((each) => errorsOf(each)?.some(isInExit) === true)
    ?? (hasTypedError(run) ? failures.at(-1) : undefined)
}

/**
 * The activities whose failure the workflow did not catch. A failure counts as caught if another activity started after
 * it. Cleanups are ignored. A cleanup is a finished activity that started after `cause` failed.
 */
const uncaught = (run: Stored, activities: ReadonlyArray<Stored>): ReadonlyArray<Stored> => {
  const cause = causeOf(run, activities)
  // An earlier retry may have cleared the result of the real cause, and then been interrupted. An activity without a
  // result is therefore not a cleanup.
  const isCleanup = (each: Stored) =>
    cause !== undefined && each !== cause && startedAfter(each, cause) && hasResult(each)
  const steps = activities.filter((each) => !isCleanup(each))
  const newest = steps.at(-1) ?? run
  return steps.filter((each) => hasError(each) && (each === newest || !startedAfter(newest, each)))
}

/** Selects the workflow's requests to rerun. `run` comes last, so that it replays after the activities are reset. */
const ofWorkflow = (requests: ReadonlyArray<Stored>, names?: ReadonlyArray<string>): ReadonlyArray<Stored> => {
  const run = requests.find(isRun)
  if (run === undefined || exitOf(run) === undefined || (hasResult(run) && !hasFailed(run))) return []
  const activities = lastAttempts(requests)
  if (names?.some((name) => !activities.some((each) => each.name === name)) === true) return []
  const interrupted = activities.filter((each) => errorsOf(each)?.length === 0)
  const others = requests.filter((each) => each !== run && !isActivity(each))
  const selected = names === undefined
    ? uncaught(run, activities)
    : activities.filter((each) => hasError(each) && names.includes(each.name))
  return [...selected, ...interrupted, ...others, run]
}

export const failed = (state: MailboxesState, { activities, entity, type }: Payload<"Failed">) => {
  const isWorkflow = isOfWorkflow({ type })
  const requests = idsOf(state, entity, isWorkflow ? workflow : type, isWorkflow).flatMap((id) => {
    const request = find(state, id)
    return request === undefined ? [] : [{ ...request, id }]
  })
  return (isWorkflow ? ofWorkflow(requests, activities) : requests).filter(hasFailed)
    .map(({ id, replies }) => ({ request: id, expected: replies.at(-1)?.id ?? "" }))
}
