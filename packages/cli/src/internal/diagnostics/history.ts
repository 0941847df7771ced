/** `effect-raft history`: who has led the cluster, what has happened to the members, and who has changed what. */
import type { HistoryEvent, LeaderChange } from "effect-raft/Raft"
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type { Cluster } from "../connection/connect.ts"
import * as Connect from "../connection/connect.ts"
import * as PollNodes from "../connection/pollNodes.ts"
import * as UnreachableHints from "../connection/unreachableHints.ts"
import * as HelpText from "../flags/helpText.ts"
import * as FormatUnits from "../terminal/formatUnits.ts"
import * as Output from "../terminal/output.ts"
import * as Table from "../terminal/table.ts"
import * as Events from "./events.ts"

/** Puts together what the nodes have seen. The first one that has noticed a leader knows best when it began. */
export const merge = (histories: ReadonlyArray<ReadonlyArray<LeaderChange>>): ReadonlyArray<LeaderChange> => {
  const changes = new Map<number, LeaderChange>()
  for (const change of histories.flat()) {
    const known = changes.get(change.term) ?? change
    changes.set(change.term, { ...change, ...known, since: Math.min(known.since, change.since) })
  }
  return [...changes.values()].sort((one, other) => one.term - other.term)
}

const print = (changes: ReadonlyArray<LeaderChange>, events: ReadonlyArray<HistoryEvent>): string =>
  [
    ...Table.print([
      ["since", "term", "leader", "because"],
      ...changes.map(({ leader, reason, since, term }) => [
        FormatUnits.time(since),
        String(term),
        leader,
        reason ?? "nobody who answers knows why"
      ])
    ]),
    ...(events.length === 0 ? [] : ["", ...Events.print(events)])
  ].join("\n")

/** What the nodes know. Nodes of earlier releases keep leaders alone. */
export const ask = Effect.fnUntraced(function*({ operator }: Cluster, ids: Iterable<string>) {
  const answers = yield* Effect.forEach(
    ids,
    (id) => {
      const { history = Effect.succeed([]), leaders } = operator.node(id)
      return Effect.result(Effect.all([leaders, Effect.orElseSucceed(history, () => [])], { concurrency: 2 }))
    },
    { concurrency: "unbounded" }
  )
  const told = answers.filter(Result.isSuccess).map(({ success }) => success)
  return {
    leaders: merge(told.map(([leaders]) => leaders)),
    events: Events.merge(told.map(([, events]) => events)),
    failures: answers.filter(Result.isFailure).map(({ failure }) => failure)
  }
})

export const command = Command.make(
  "history",
  { json: Output.flag, ...Connect.flags },
  ({ json, ...access }) =>
    Connect.using(
      access,
      Effect.fnUntraced(function*(cluster) {
        const survey = yield* PollNodes.ask(cluster)
        if (survey.answers.size === 0) return yield* UnreachableHints.ofAll(survey.silent.values())
        const { events, failures, leaders } = yield* ask(cluster, survey.answers.keys())
        const failed = [...survey.silent.values(), ...failures]
        if (failures.length === survey.answers.size) return yield* UnreachableHints.ofAll(failed)
        yield* Output.print(json, print(leaders, events), { leaders, events })
        yield* Effect.forEach(failed, (error) => Output.complain(UnreachableHints.sentenceOf(error)), { discard: true })
      })
    )
).pipe(
  Command.withShortDescription("List the leaders, what has happened to members, and who has changed what"),
  Command.withDescription(
    `Each node remembers the newest 100 leaders and 100 events, also over restarts. This asks all of them. ${HelpText.questionCodes}`
  ),
  Command.withExamples([{ command: "effect-raft history", description: "Why the leader has changed last night" }])
)
