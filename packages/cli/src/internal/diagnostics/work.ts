/** `effect-raft work`: what waits, runs and has failed in the stores of `@effect-raft/stores`. */
import type * as Overview from "@effect-raft/stores/Overview"
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Connect from "../connection/connect.ts"
import * as HelpText from "../flags/helpText.ts"
import { Failure, nothingChanged } from "../terminal/failure.ts"
import * as FormatUnits from "../terminal/formatUnits.ts"
import * as Output from "../terminal/output.ts"
import * as Table from "../terminal/table.ts"

/** So many failures are printed. All of them are in the JSON. */
const most = 10

const printWork = (work: ReadonlyArray<Overview.Work>): ReadonlyArray<string> =>
  work.length === 0 ? ["  no work is kept"] : Table.print([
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
    failures.length > most ? `The newest ${most} of ${failures.length} failures:` : "Failures:",
    ...Table.print(failures.slice(0, most).map(({ at, id, name, why }) => [FormatUnits.time(at), name, id, why]))
  ]

type Stores = typeof Overview

/** The stores need a newer version of Effect than this command, and not every cluster has them. */
const load = Effect.tryPromise({
  try: (): Promise<Stores> => import("@effect-raft/stores/Overview"),
  catch: (cause) => {
    const [why] = String(cause instanceof Error ? cause.message : cause).split("\n")
    return nothingChanged(`this command needs @effect-raft/stores beside it: ${why}`)
  }
})

/** Asks the stores of a cluster. */
const asking = <A, E extends { readonly message: string }>(
  question: (stores: Stores) => Effect.Effect<A, E, Layer.Success<ReturnType<Stores["layerClient"]>>>
) =>
  Effect.fnUntraced(function*({ name, operator, transport }: Connect.Cluster) {
    const stores = yield* load
    const members = yield* operator.members
    const client = stores.layerClient({ members, cluster: name }).pipe(Layer.provide(Layer.succeedContext(transport)))
    return yield* Effect.mapError(
      Effect.provide(question(stores), client),
      ({ message }) => new Failure({ code: 1, sentence: message })
    )
  })

const about = "For clusters that run the services of @effect-raft/stores: entities, workflows, cron jobs and queues."

export const command = Command.make(
  "work",
  { json: Output.flag, ...Connect.flags },
  ({ json, ...access }) =>
    Connect.using(
      access,
      Effect.fnUntraced(function*(cluster) {
        const [work, failures] = yield* asking((stores) => Effect.all([stores.work, stores.failures]))(cluster)
        yield* Output.print(json, [...printWork(work), ...printFailures(failures)].join("\n"), { work, failures })
      })
    )
).pipe(
  Command.withShortDescription("Count what waits, runs and has failed in Effect's stores"),
  Command.withDescription(`${about} It also says why they have failed. ${HelpText.questionCodes}`),
  Command.withExamples([{ command: "effect-raft work", description: "Does anything stand still?" }])
)

const retryNamed = (name: string, id: string) => ({ failures, retry }: Stores) =>
  Effect.gen(function*() {
    const failed = (yield* failures).find((each) => each.name === name && each.id === id)
    return failed === undefined ? 0 : yield* retry(failed)
  })

export const retry = Command.make(
  "retry",
  {
    name: Argument.String("name").pipe(Argument.withDescription("What has failed, as `effect-raft work` names it")),
    id: Argument.String("id").pipe(Argument.withDescription("The id beside the reason")),
    ...Connect.flags
  },
  ({ id, name, ...access }) =>
    Connect.using(
      access,
      Effect.fnUntraced(function*(cluster) {
        const count = yield* asking(retryNamed(name, id))(cluster)
        if (count === 0) return yield* nothingChanged(`nothing of ${name} has failed under the id ${id}`)
        yield* Output.say(`${name} ${id} runs again.`)
      })
    )
).pipe(
  Command.withShortDescription("Let work run again that has failed in Effect's stores"),
  Command.withDescription(
    `${about} A workflow keeps the results of the activities that have succeeded. Its runner begins after some seconds. ${HelpText.codes}`
  ),
  Command.withExamples([{ command: "effect-raft retry Order 4f9c4375fb51", description: "The reason is gone" }])
)
