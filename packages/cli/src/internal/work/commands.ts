/** `effect-raft work`, `retry` and `delete`: the commands for the work of outboxes, `SqlQueue`, cron and the stores. */
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Connect from "../connection/connect.ts"
import * as HelpText from "../flags/helpText.ts"
import { toggle } from "../flags/toggle.ts"
import * as Parameters from "../inspection/parameters.ts"
import { escaped } from "../terminal/escape.ts"
import { Failure, nothingChanged } from "../terminal/failure.ts"
import * as Output from "../terminal/output.ts"
import * as AllFailures from "./allFailures.ts"
import { absent, fromEach } from "./eachSource.ts"
import { type Changes, targetOf } from "./source.ts"
import * as WorkReport from "./workReport.ts"

/** The sources define typed services, whose codecs would otherwise be built at the start of every command. */
const loadSources = Effect.promise(() => import("./sources.ts"))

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
      failures: values.flatMap(({ failures }) => failures).sort((one, other) => other.at - one.at),
      blocked: values.flatMap(({ blocked = [] }) => blocked).sort((one, other) =>
        other.blockedMillis - one.blockedMillis
      )
    }
    if (failure === undefined || listing.work.length > 0) {
      yield* Output.print(json, WorkReport.print(listing), { ...listing, ...warnings.length > 0 && { warnings } })
    }
    if (failure !== undefined) return yield* failure
  }))
).pipe(
  Command.withShortDescription("Show waiting, running and failed background work"),
  Command.withDescription(
    `${about} Also prints the errors of the latest failures, and of the oldest blocked items of outboxes. ${HelpText.queryExitCodes}`
  ),
  Command.withExamples([{ command: "effect-raft work", description: "Check for stuck or failed work" }])
)

/** Returns undefined for `--all`. */
const idOf = ({ all, id }: { readonly all: boolean; readonly id: Option.Option<string> }) =>
  all === Option.isSome(id)
    ? Effect.fail(nothingChanged("pass either an ID or --all"))
    : Effect.succeed(Option.getOrUndefined(id))

const merged = (all: ReadonlyArray<Changes>) => ({
  changed: all.flatMap(({ changed }) => changed),
  refusals: escaped(all.flatMap(({ refusals }) => refusals).join("; "))
})

const notFound = (name: string, id: string, activities: ReadonlyArray<string>): string =>
  activities.length === 0
    ? `${name} has no failure with ID ${id}`
    : `--activity applies only to workflows, and ${name} has no failure with ID ${id} that started all of these ` +
      `activities: ${activities.join(", ")}`

/** Only an outbox is declared to the cluster, so another queue without jobs cannot be told from a misspelled name. */
const noWork = (name: string): string =>
  `found no work named ${name}. The name is wrong, or belongs to work of which nothing is stored, such as an empty job queue`

const noWorkflow = (name: string): string =>
  `--activity applies only to workflows, and no workflow named ${name} is stored`

export const retry = Command.make(
  "retry",
  {
    name: Argument.String("name").pipe(
      Argument.withDescription("Name of the failed work, as listed by `effect-raft work`")
    ),
    id: Argument.String("id").pipe(
      Argument.withDescription("ID of the failure, as listed by `effect-raft work`"),
      Argument.optional
    ),
    all: toggle("all", "Retry every failure with this name, in the original order"),
    activities: Flag.String("activity").pipe(
      Flag.withMetavar("NAME"),
      Flag.withDescription("Failed activity to rerun; repeatable. Default: inferred from the workflow's error"),
      Flag.atLeast(0)
    ),
    json: Output.flag,
    ...Connect.flags
  },
  Connect.handler(Effect.fnUntraced(function*(cluster, { activities, json, name, ...selector }) {
    const id = yield* idOf(selector)
    const target = yield* targetOf(cluster)
    const sources = (yield* loadSources).forRetry(activities)
    if (id === undefined) {
      const unknown = activities.length === 0 ? noWork(name) : noWorkflow(name)
      return yield* AllFailures.run(target, sources, { action: "retry", name, json, asks: false }, unknown)
    }
    const { failure, values, warnings } = yield* fromEach(sources, (source) => source.retry(target, name, id))
    const { changed: retried, refusals } = merged(values)
    if (retried.length === 0) {
      return yield* failure ??
        (refusals === "" ? absent(notFound(name, id, activities), warnings) : nothingChanged(refusals))
    }
    const count = retried.length > 1 ? `: ${retried.length} failures have this name and ID` : ""
    yield* Output.print(json, escaped(`Retrying ${name} ${id}${count}.`), { retried })
  }))
).pipe(
  Command.withShortDescription("Retry failed background work"),
  Command.withDescription(
    `${about} A job starts again with all its attempts. A workflow keeps the results of its successful activities, and `
      + `resumes within a few seconds. An item of an outbox that waits for its next attempt runs now. ${HelpText.exitCodes}`
  ),
  Command.withExamples([
    { command: "effect-raft retry Order 4f9c4375fb51", description: "Retry after fixing the cause" },
    { command: "effect-raft retry report 2026-03-01T04:00:00.000Z", description: "Run a cron job's occurrence again" },
    { command: "effect-raft retry app/Orders.mails --all", description: "Send all dead letters of an outbox again" }
  ])
)

export const remove = Command.make(
  "delete",
  {
    name: Argument.String("name").pipe(Argument.withDescription("Name of the work, as listed by `effect-raft work`")),
    id: Argument.String("id").pipe(
      Argument.withDescription("ID of the job, outbox item, cron occurrence, workflow execution or entity"),
      Argument.optional
    ),
    all: toggle("all", "Delete every failure with this name, after a confirmation"),
    yes: toggle("yes", "Skip the confirmation of --all"),
    json: Output.flag,
    ...Connect.flags
  },
  Connect.handler(Effect.fnUntraced(function*(cluster, { json, name, yes, ...selector }) {
    const id = yield* idOf(selector)
    const target = yield* targetOf(cluster)
    const sources = (yield* loadSources).all()
    if (id === undefined) {
      return yield* AllFailures.run(target, sources, { action: "delete", name, json, asks: !yes }, noWork(name))
    }
    const { failure, values, warnings } = yield* fromEach(sources, (source) => source.delete(target, name, id))
    const { changed: deleted, refusals } = merged(values)
    if (deleted.length === 0) {
      const notFound = `found no job, outbox item, cron failure, workflow or entity ${name} with ID ${id}`
      return yield* failure ?? (refusals === "" ? absent(notFound, warnings) : nothingChanged(refusals))
    }
    yield* Output.print(json, escaped(`Deleted ${name} ${id}.`), { deleted })
    // Work with the same name and ID may remain in another source.
    if (refusals !== "") return yield* new Failure({ code: 1, sentence: refusals })
    if (warnings.length > 0) return yield* new Failure({ code: 1 })
  }))
).pipe(
  Command.withShortDescription("Delete a job, a workflow or an item of an outbox"),
  Command.withDescription(
    "Deletes an item of Outbox, a job of SqlQueue, a failure of ReplicatedCron, or a job, a workflow or an entity's "
      + "requests in @effect-raft/stores, with its payload and results. A running item of an outbox is interrupted, "
      + `and other running work is refused. This cannot be undone. ${HelpText.exitCodes}`
  ),
  Command.withExamples([
    { command: "effect-raft delete mail welcome-17", description: "Delete a failed job" },
    { command: "effect-raft delete mail --all", description: "Delete all failed jobs of a queue" }
  ])
)
