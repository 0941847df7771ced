/** `effect-raft work`, `retry` and `delete`: the commands for the work of outboxes, `SqlQueue`, cron and the stores. */
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type { Scope } from "effect/Scope"
import * as Connect from "../connection/connect.ts"
import * as HelpText from "../flags/helpText.ts"
import * as Parameters from "../inspection/parameters.ts"
import { escaped } from "../terminal/escape.ts"
import { Failure, nothingChanged } from "../terminal/failure.ts"
import * as Output from "../terminal/output.ts"
import { messageOf, nothingRemoved, Skipped, type Source, targetOf } from "./source.ts"
import * as WorkReport from "./workReport.ts"

/** The sources define typed services, whose codecs would otherwise be built at the start of every command. */
const loadSources = Effect.promise(() => import("./sources.ts"))

const isRejection = (error: unknown): boolean => error instanceof Failure && error.code === 2

/** Sends a request to all sources concurrently. A source that is skipped or fails is reported, and hides no other. */
const fromEach = Effect.fnUntraced(function*<A>(
  sources: ReadonlyArray<Source>,
  request: (source: Source) => Effect.Effect<A, { readonly message: string }, Scope>
) {
  const results = yield* Effect.forEach(
    sources,
    (source) => Effect.map(Effect.result(request(source)), (result) => ({ source, result })),
    { concurrency: "unbounded" }
  )
  const warnings = results.flatMap(({ result, source: { title } }) =>
    Result.isSuccess(result) ? [] : [`Cannot reach ${title}: ${messageOf(result.failure)}`]
  )
  yield* Effect.forEach(warnings, Output.complain)
  const errors = results.flatMap(({ result }) =>
    Result.isFailure(result) && !(result.failure instanceof Skipped) ? [result.failure] : []
  )
  return {
    values: results.flatMap(({ result }) => Result.isSuccess(result) ? [result.success] : []),
    warnings,
    failure: errors.length === 0 ? undefined : new Failure({ code: errors.every(isRejection) ? 2 : 1 })
  }
})

/** A source that was skipped may have the work, so its absence is certain only without warnings. */
const absent = (sentence: string, warnings: ReadonlyArray<string>) =>
  warnings.length === 0
    ? nothingChanged(escaped(sentence))
    : new Failure({ code: 1, sentence: escaped(`${sentence}, in the sources that could be reached`) })

const about =
  "Covers the queues of Outbox, SqlQueue, ReplicatedCron and @effect-raft/stores (entities, workflows, cron jobs and queues)."

export const command = Command.make(
  "work",
  { showsRedacted: Parameters.showsRedacted, json: Output.flag, ...Connect.flags },
  Connect.handler(Effect.fnUntraced(function*(cluster, { json, showsRedacted }) {
    const target = yield* targetOf(cluster)
    const sources = (yield* loadSources).all({ showsRedacted })
    const { failure, values, warnings } = yield* fromEach(sources, ({ list }) => list(target))
    const listing = {
      work: values.flatMap(({ work }) => work).sort((one, other) => one.name < other.name ? -1 : 1),
      failures: values.flatMap(({ failures }) => failures).sort((one, other) => other.at - one.at)
    }
    if (failure === undefined || listing.work.length > 0) {
      yield* Output.print(json, WorkReport.print(listing), { ...listing, ...warnings.length > 0 && { warnings } })
    }
    if (failure !== undefined) return yield* failure
  }))
).pipe(
  Command.withShortDescription("Show waiting, running and failed background work"),
  Command.withDescription(`${about} Also prints the reasons of the latest failures. ${HelpText.queryExitCodes}`),
  Command.withExamples([{ command: "effect-raft work", description: "Check for stuck or failed work" }])
)

const notFound = (name: string, id: string, activities: ReadonlyArray<string>): string =>
  activities.length === 0
    ? `${name} has no failure with ID ${id}`
    : `--activity applies only to workflows, and ${name} has no failure with ID ${id} that started all of these ` +
      `activities: ${activities.join(", ")}`

export const retry = Command.make(
  "retry",
  {
    name: Argument.String("name").pipe(
      Argument.withDescription("Name of the failed work, as listed by `effect-raft work`")
    ),
    id: Argument.String("id").pipe(Argument.withDescription("ID of the failure, as listed by `effect-raft work`")),
    activities: Flag.String("activity").pipe(
      Flag.withMetavar("NAME"),
      Flag.withDescription("Failed activity to rerun; repeatable. Default: inferred from the workflow's error"),
      Flag.atLeast(0)
    ),
    json: Output.flag,
    ...Connect.flags
  },
  Connect.handler(Effect.fnUntraced(function*(cluster, { activities, id, json, name }) {
    const target = yield* targetOf(cluster)
    const sources = (yield* loadSources).forRetry(activities)
    const { failure, values, warnings } = yield* fromEach(sources, (source) => source.retry(target, name, id))
    const retried = values.flat()
    if (retried.length === 0) {
      return yield* failure ?? absent(notFound(name, id, activities), warnings)
    }
    const count = retried.length > 1 ? `: ${retried.length} failures have this name and ID` : ""
    yield* Output.print(json, escaped(`Retrying ${name} ${id}${count}.`), { retried })
  }))
).pipe(
  Command.withShortDescription("Retry failed background work"),
  Command.withDescription(
    `${about} A job starts again with all its attempts. A workflow keeps the results of its successful activities, and `
      + `resumes within a few seconds. ${HelpText.exitCodes}`
  ),
  Command.withExamples([
    { command: "effect-raft retry Order 4f9c4375fb51", description: "Retry after fixing the cause" },
    { command: "effect-raft retry report 2026-03-01T04:00:00.000Z", description: "Run a cron job's occurrence again" },
    { command: "effect-raft retry app/Orders.mails 17", description: "Send an outbox's dead letter again" }
  ])
)

export const remove = Command.make(
  "delete",
  {
    name: Argument.String("name").pipe(Argument.withDescription("Name of the work, as listed by `effect-raft work`")),
    id: Argument.String("id").pipe(
      Argument.withDescription("ID of the job, dead letter, workflow execution or entity")
    ),
    json: Output.flag,
    ...Connect.flags
  },
  Connect.handler(Effect.fnUntraced(function*(cluster, { id, json, name }) {
    const target = yield* targetOf(cluster)
    const { failure, values, warnings } = yield* fromEach(
      (yield* loadSources).all(),
      (source) => source.remove?.(target, name, id) ?? Effect.succeed(nothingRemoved)
    )
    const deleted = values.flatMap((removal) => removal.deleted)
    const refusals = values.flatMap((removal) => removal.refusals).join("; ")
    if (deleted.length === 0) {
      const notFound = `found no job, workflow or entity ${name} with ID ${id}`
      return yield* failure ?? (refusals === "" ? absent(notFound, warnings) : nothingChanged(escaped(refusals)))
    }
    yield* Output.print(json, escaped(`Deleted ${name} ${id}.`), { deleted })
    // Work with the same name and ID may remain in another source.
    if (refusals !== "") return yield* new Failure({ code: 1, sentence: escaped(refusals) })
    if (warnings.length > 0) return yield* new Failure({ code: 1 })
  }))
).pipe(
  Command.withShortDescription("Delete a job or a workflow"),
  Command.withDescription(
    "Deletes a dead letter of Outbox, a job of SqlQueue, or a job, a workflow or an entity's requests in "
      + "@effect-raft/stores, with its payload and results. "
      + `Running work is refused. This cannot be undone. ${HelpText.exitCodes}`
  ),
  Command.withExamples([{ command: "effect-raft delete mail welcome-17", description: "Delete a failed job" }])
)
