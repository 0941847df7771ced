/** `effect-raft alarms`: what operators must look at, until they clear it. */
import type { Alarm, RaftStatus } from "effect-raft/Raft"
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Connect from "../connection/connect.ts"
import * as NodeError from "../connection/nodeError.ts"
import * as PollNodes from "../connection/pollNodes.ts"
import * as UnreachableHints from "../connection/unreachableHints.ts"
import * as HelpText from "../flags/helpText.ts"
import { Failure, nothingChanged } from "../terminal/failure.ts"
import * as Output from "../terminal/output.ts"
import * as AlarmTable from "./alarmTable.ts"

const base = Command.make("alarms").pipe(Command.withSharedFlags({ json: Output.flag, ...Connect.flags }))

const keepsNone = (id: string): string => `${id} runs a release that keeps no alarms`

/** Why the list may not be complete. */
const gaps = ({ answers, silent }: PollNodes.PollNodes): ReadonlyArray<string> => [
  ...[...answers.values()].flatMap(({ alarms, id }) => alarms === undefined ? [keepsNone(id)] : []),
  ...[...silent.values()].map(UnreachableHints.sentenceOf)
]

const complainOf = (sentences: ReadonlyArray<string>) =>
  Effect.forEach(sentences, (sentence) => Output.complain(sentence), { discard: true })

/** The node that is named, or else all that answer. */
const addressees = (
  survey: PollNodes.PollNodes,
  id: string | undefined
): Effect.Effect<ReadonlyArray<RaftStatus>, Failure> => {
  if (id === undefined) return Effect.succeed([...survey.answers.values()])
  const status = survey.answers.get(id)
  const silence = survey.silent.get(id)
  if (silence !== undefined) return Effect.fail(NodeError.toFailure(silence))
  if (status === undefined) return Effect.fail(nothingChanged(`${id} is not a member`))
  return status.alarms === undefined ? Effect.fail(nothingChanged(keepsNone(id))) : Effect.succeed([status])
}

/** Clears alarms of this kind, or all, on nodes that have some. A node may refuse, or be lost meanwhile. */
export const clearOn = Effect.fnUntraced(function*(
  { operator }: Pick<Connect.Cluster, "operator">,
  asked: ReadonlyArray<RaftStatus>,
  kind: string | undefined
) {
  const isMeant = (alarm: Alarm) => kind === undefined || alarm.kind === kind
  const results = yield* Effect.forEach(
    asked.filter(({ alarms }) => alarms?.some(isMeant)),
    ({ id }) => Effect.result(Effect.map(operator.node(id).clearAlarms(kind), (alarms) => ({ id, alarms }))),
    { concurrency: "unbounded" }
  )
  const errors = results.filter(Result.isFailure).map(({ failure }) => failure)
  // If no node has done it, there is nothing else to say.
  const [first] = errors
  if (first !== undefined && errors.length === results.length) return yield* NodeError.toFailure(first)
  return {
    cleared: AlarmTable.merge(results.filter(Result.isSuccess).map(({ success }) => success)),
    faults: errors.map((error) => error._tag === "Unreachable" ? UnreachableHints.sentenceOf(error) : error.message)
  }
})

const clear = Command.make(
  "clear",
  {
    id: Argument.String("id").pipe(
      Argument.withDescription("The node that keeps the alarms. The default are all"),
      Argument.optional
    ),
    kind: Flag.Literals("kind", ["disk", "command", "state", "room"]).pipe(
      Flag.withDescription("Only alarms of this kind"),
      Flag.optional
    )
  },
  Effect.fnUntraced(function*({ id, kind }) {
    const { json, ...access } = yield* base
    yield* Connect.using(
      access,
      Effect.fnUntraced(function*(cluster) {
        const survey = yield* PollNodes.ask(cluster)
        if (survey.answers.size === 0) return yield* UnreachableHints.ofAll(survey.silent.values())
        const asked = yield* addressees(survey, Option.getOrUndefined(id))
        const { cleared, faults } = yield* clearOn(cluster, asked, Option.getOrUndefined(kind))
        const text = cleared.length === 0 ? "Nothing to clear." : ["Cleared:", ...AlarmTable.print(cleared)].join("\n")
        yield* Output.print(json, text, { cleared })
        const silent = Option.isSome(id) ? [] : [...survey.silent.values()]
        const all = [...faults, ...silent.map(({ node }) => `${node} does not answer, and keeps its alarms`)]
        if (all.length === 0) return
        yield* complainOf(all)
        return yield* new Failure({ code: 1 })
      })
    )
  })
).pipe(
  Command.withShortDescription("Clear them, and print what was cleared"),
  Command.withDescription(`A new cause raises a new alarm. ${HelpText.codes}`),
  Command.withExamples([
    { command: "effect-raft alarms clear", description: "All of them, on all nodes" },
    { command: "effect-raft alarms clear n3 --kind disk", description: "After the disk of n3 was checked" }
  ])
)

export const command = base.pipe(
  Command.withHandler(({ json, ...access }) =>
    Connect.using(
      access,
      Effect.fnUntraced(function*(cluster) {
        const survey = yield* PollNodes.ask(cluster)
        if (survey.answers.size === 0) return yield* UnreachableHints.ofAll(survey.silent.values())
        const alarms = AlarmTable.merge(survey.answers.values())
        yield* Output.print(json, alarms.length === 0 ? "No alarms." : AlarmTable.print(alarms).join("\n"), { alarms })
        yield* complainOf(gaps(survey))
      })
    )
  ),
  Command.withSubcommands([clear]),
  Command.withShortDescription("List what operators must look at, or clear it"),
  Command.withDescription(
    "Lists disks that have lost something, commands that have thrown, and states that differ. Nodes keep these alarms, "
      + `also over restarts, until \`effect-raft alarms clear\`. ${HelpText.questionCodes}`
  ),
  Command.withExamples([{
    command: "effect-raft alarms",
    description: "Which nodes keep which alarms, and since when"
  }])
)
