/** `effect-raft work` and `effect-raft retry`: inspect and retry the work in `@effect-raft/stores`. */
import type * as Overview from "@effect-raft/stores/Overview"
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Connect from "../connection/connect.ts"
import * as HelpText from "../flags/helpText.ts"
import { load } from "../load.ts"
import { Failure, nothingChanged } from "../terminal/failure.ts"
import * as FormatUnits from "../terminal/formatUnits.ts"
import * as Output from "../terminal/output.ts"
import * as Table from "../terminal/table.ts"

/** The maximum number of failures printed. The JSON output has all of them. */
const maxFailures = 10

const printWork = (work: ReadonlyArray<Overview.Work>): ReadonlyArray<string> =>
  work.length === 0 ? ["  no work stored"] : Table.print([
    ["kind", "name", "waiting", "running", "failed", "done"],
    ...work.map(({ done, failed, kind, name, running, waiting }) => [
      kind,
      name,
      ...[waiting, running, failed, done].map(String)
    ])
  ])

const printFailures = (failures: ReadonlyArray<Overview.Failure>): ReadonlyArray<string> =>
  failures.length === 0 ? [] : [
    "",
    failures.length > maxFailures ? `Latest ${maxFailures} of ${failures.length} failures:` : "Failures:",
    ...Table.print(failures.slice(0, maxFailures).map(({ at, id, name, why }) => [FormatUnits.time(at), name, id, why]))
  ]

type Stores = typeof Overview

/** Runs a request against the cluster's stores. */
const withStores = <A, E extends { readonly message: string }>(
  request: (stores: Stores) => Effect.Effect<A, E, Layer.Success<ReturnType<Stores["layerClient"]>>>
) =>
  Effect.fnUntraced(function*({ name, operator, transport }: Connect.Cluster) {
    const stores = yield* load((): Promise<Stores> => import("@effect-raft/stores/Overview"), "stores")
    const members = yield* operator.members
    const client = stores.layerClient({ members, cluster: name }).pipe(Layer.provide(Layer.succeedContext(transport)))
    return yield* Effect.mapError(
      Effect.provide(request(stores), client),
      ({ message }) => new Failure({ code: 1, sentence: message })
    )
  })

const about = "For clusters that run @effect-raft/stores (entities, workflows, cron jobs and queues)."

export const command = Command.make(
  "work",
  { json: Output.flag, ...Connect.flags },
  Connect.handler(Effect.fnUntraced(function*(cluster, { json }) {
    const [work, failures] = yield* withStores((stores) => Effect.all([stores.work, stores.failures]))(cluster)
    yield* Output.print(json, [...printWork(work), ...printFailures(failures)].join("\n"), { work, failures })
  }))
).pipe(
  Command.withShortDescription("Show waiting, running and failed work in Effect's stores"),
  Command.withDescription(`${about} Also prints the reason for each failure. ${HelpText.queryExitCodes}`),
  Command.withExamples([{ command: "effect-raft work", description: "Check for stuck or failed work" }])
)

/** Retries the failed work with this name and ID. Returns the reason if nothing was retried. */
const retryNamed = (name: string, id: string, activities: ReadonlyArray<string>) => ({ failures, retry }: Stores) =>
  Effect.gen(function*() {
    const failed = (yield* failures).find((each) => each.name === name && each.id === id)
    const notFound = `${name} has no failure with ID ${id}`
    if (failed === undefined) return notFound
    if (activities.length === 0) return (yield* retry(failed)) > 0 ? undefined : notFound
    if (failed.kind !== "workflow") return `--activity applies only to workflows, and ${name} is not a workflow`
    return (yield* retry({ ...failed, activities })) > 0
      ? undefined
      : `${notFound} that started all of these activities: ${activities.join(", ")}`
  })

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
    ...Connect.flags
  },
  Connect.handler(Effect.fnUntraced(function*(cluster, { activities, id, name }) {
    const reason = yield* withStores(retryNamed(name, id, activities))(cluster)
    if (reason !== undefined) return yield* nothingChanged(reason)
    yield* Output.say(`Retrying ${name} ${id}.`)
  }))
).pipe(
  Command.withShortDescription("Retry failed work in Effect's stores"),
  Command.withDescription(
    `${about} A workflow keeps the results of its successful activities, and resumes within a few seconds. ${HelpText.exitCodes}`
  ),
  Command.withExamples([{
    command: "effect-raft retry Order 4f9c4375fb51",
    description: "Retry after fixing the cause"
  }])
)
