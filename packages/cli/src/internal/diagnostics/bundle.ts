/** `effect-raft bundle`: one file with all that the nodes tell, for those who look for a fault. */
import type { LogPosition } from "effect-raft/engine"
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as FileSystem from "effect/FileSystem"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Connect from "../connection/connect.ts"
import * as HealthSummary from "../dashboard/healthSummary.ts"
import * as HelpText from "../flags/helpText.ts"
import * as Paths from "../flags/paths.ts"
import { Failure } from "../terminal/failure.ts"
import * as Output from "../terminal/output.ts"
import * as Progress from "../terminal/progress.ts"
import * as Status from "./status.ts"
import * as StatusReport from "./statusReport.ts"

/** What a question was answered, or why not. */
const answerOf = (question: Effect.Effect<unknown, { readonly message: string }> | undefined) =>
  question === undefined ? Effect.succeed(undefined) : Effect.match(question, {
    onSuccess: (answer) => answer,
    onFailure: ({ message }): unknown => ({ unanswered: message })
  })

const ofMember = ({ operator }: Connect.Cluster, id: LogPosition.NodeId) => {
  const { explain, history, leaders, particulars, peers, status, summary } = operator.node(id)
  const answers = {
    status: answerOf(status),
    explain: answerOf(explain()),
    particulars: answerOf(particulars),
    leaders: answerOf(leaders),
    history: answerOf(history),
    peers: answerOf(peers),
    summary: answerOf(summary)
  }
  return Effect.map(Effect.all(answers, { concurrency: "unbounded" }), (all) => [id, all] as const)
}

/** Asks all members for everything. */
export const gather = Effect.fnUntraced(function*(cluster: Connect.Cluster) {
  const at = new Date(yield* Clock.currentTimeMillis).toISOString()
  const report = yield* Status.reportOf(cluster)
  const members = yield* Effect.forEach(StatusReport.answering(report), (id) => ofMember(cluster, id), {
    concurrency: "unbounded"
  })
  return {
    cluster: cluster.name,
    at,
    verdict: HealthSummary.of(report).sentence,
    summary: StatusReport.print(report).split("\n"),
    members: Object.fromEntries(members),
    unreachable: report.unreachable
  }
})

/** Only letters that every file system takes. */
const plain = (text: string): string => text.replaceAll(/[^\w.-]+/g, "-")

/** Only this user may read it: it names machines and people. */
const mode = 0o600

export const command = Command.make(
  "bundle",
  {
    file: Paths.argument("file").pipe(
      Argument.withDescription("The new file. The default is a name with the cluster and the time"),
      Argument.optional
    ),
    ...Connect.flags
  },
  ({ file, ...access }) =>
    Connect.using(
      access,
      Effect.fnUntraced(function*(cluster) {
        const bundle = yield* Progress.during(gather(cluster), Effect.succeed("waiting for answers"))
        const path = Option.getOrElse(file, () => plain(`effect-raft-${bundle.cluster}-${bundle.at.slice(0, 19)}.json`))
        const text = `${JSON.stringify(bundle, undefined, 2)}\n`
        const written = yield* FileSystem.FileSystem.pipe(
          Effect.flatMap((files) => files.writeFileString(path, text, { flag: "wx", mode })),
          Effect.result
        )
        if (Result.isFailure(written)) {
          return yield* new Failure({ code: 2, sentence: `${path} cannot be written: ${written.failure.message}` })
        }
        const count = Object.keys(bundle.members).length
        yield* Output.say(`${path} has what ${count === 1 ? "one member tells" : `${count} members tell`}.`)
        yield* Effect.forEach(Object.entries(bundle.unreachable), ([name, why]) => Output.complain(`${name}: ${why}`))
        if (count === 0) return yield* new Failure({ code: 1 })
      })
    )
).pipe(
  Command.withShortDescription("Write all that the nodes tell into one file, for support"),
  Command.withDescription(
    "The file has the status of each member, its settings without secrets, its metrics, its alarms and its history. It names "
      + `machines and those who have changed something, and does not have the state of your application. ${HelpText.questionCodes}`
  ),
  Command.withExamples([{ command: "effect-raft bundle", description: "Before you ask for help" }])
)
