/** `effect-raft explain`: why there is no leader, or why an entry is not committed. */
import type * as Engine from "effect-raft/engine"
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Connect from "../connection/connect.ts"
import * as PollNodes from "../connection/pollNodes.ts"
import * as UnreachableHints from "../connection/unreachableHints.ts"
import * as HelpText from "../flags/helpText.ts"
import * as CatchUp from "../membership/catchUp.ts"
import * as Output from "../terminal/output.ts"

/** What a member lacks. The leader does not know it before the member's first answer. */
const lackOf = (member: Engine.Explain.MemberView, last: Engine.LogPosition.Index): ReadonlyArray<string> => {
  if (!CatchUp.isKnown(member)) return [`  ${member.id} has not told this leader yet which entries it has`]
  return member.behind === 0
    ? []
    : [`  ${member.id} lacks ${member.behind} of ${last} entries. It last answered ${member.heardAgo} ms ago`]
}

export const print = (id: string, { log, members, reasons }: Engine.Explain.Explanation): string =>
  [
    `${id} says:`,
    ...reasons.map((reason) => `  ${HelpText.withCommands(reason)}`),
    ...members.flatMap((member) => lackOf(member, log.last))
  ].join("\n")

/** The nodes to ask: the leader, or without one every node that answers. */
const informed = (survey: PollNodes.PollNodes): ReadonlyArray<string> =>
  survey.leader === undefined ? [...survey.answers.keys()] : [survey.leader.id]

/** The alarms in the statuses that the explanations do not name. */
const alarmsOf = (survey: PollNodes.PollNodes, told: ReadonlySet<string>): ReadonlyArray<string> =>
  [...survey.answers.values()].flatMap(({ alarms, damage, id }) => {
    const messages = alarms?.map(({ message }) => message) ?? (damage === undefined ? [] : [damage])
    const news = messages.filter((message) => !told.has(message))
    return news.length === 0 ? [] : [[`${id} says:`, ...news.map((message) => `  ${message}`)].join("\n")]
  })

export const command = Command.make(
  "explain",
  {
    id: Argument.String("id").pipe(
      Argument.withDescription("The node to ask. The default is the leader, or without a leader every node"),
      Argument.optional
    ),
    entry: Flag.Int("entry").pipe(
      Flag.withMetavar("INDEX"),
      Flag.withDescription("Why this entry is not committed. The default is the last one"),
      Flag.optional
    ),
    json: Output.flag,
    ...Connect.flags
  },
  ({ entry, id, json, ...access }) =>
    Connect.using(
      access,
      Effect.fnUntraced(function*(cluster) {
        const survey = yield* PollNodes.ask(cluster)
        const names = Option.match(id, { onNone: () => informed(survey), onSome: (id) => [id] })
        if (names.length === 0) return yield* UnreachableHints.ofAll(survey.silent.values())
        const explanations = yield* Effect.forEach(
          names,
          (name) =>
            cluster.operator.node(name).explain(Option.getOrUndefined(entry)).pipe(
              Effect.map((explanation) => [name, explanation] as const),
              Effect.mapError(UnreachableHints.of)
            )
        )
        const told = new Set(explanations.flatMap(([, { reasons }]) => reasons))
        const others = Option.isSome(id) ? [] : alarmsOf(survey, told)
        const text = [...explanations.map(([name, explanation]) => print(name, explanation)), ...others].join("\n\n")
        yield* Output.print(json, text, Object.fromEntries(explanations))
      })
    )
).pipe(
  Command.withShortDescription("Say why there is no leader, or why an entry is not committed"),
  Command.withDescription(`Each node tells what it knows. ${HelpText.questionCodes}`),
  Command.withExamples([
    { command: "effect-raft explain", description: "What keeps the cluster from going on" },
    { command: "effect-raft explain n2", description: "As n2 sees it" }
  ])
)
