/** `effect-raft explain`: reports why there is no leader, or why an entry is not committed. */
import type * as Engine from "effect-raft/engine"
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Connect from "../connection/connect.ts"
import * as MemberNames from "../connection/memberNames.ts"
import * as PollNodes from "../connection/pollNodes.ts"
import * as UnreachableHints from "../connection/unreachableHints.ts"
import * as HelpText from "../flags/helpText.ts"
import * as Output from "../terminal/output.ts"
import * as SnapshotText from "../terminal/snapshotText.ts"
import * as BlockedMembers from "./blockedMembers.ts"
import * as CatchUp from "./catchUp.ts"

/** The limits for `isKeepingUp`: the number of missing entries, and the time since the member's last response. */
const normalLag = { entries: 1000, millis: 250 }

/** Whether the member's lag is normal. In a busy cluster, every follower lacks a few entries that are in flight. */
const isKeepingUp = ({ behind, heardAgo, isAdvancing, mode }: Engine.Explain.MemberView): boolean =>
  isAdvancing && mode === "replicate" && behind <= normalLag.entries && heardAgo <= normalLag.millis

/** Describes a member's replication lag, which is unknown until the member first responds to the leader. */
const describeLag = (member: Engine.Explain.MemberView, last: Engine.LogPosition.Index): ReadonlyArray<string> => {
  if (member.snapshot !== undefined && member.isSnapshotWithheld !== true) {
    return [`  ${member.id} has ${SnapshotText.progress(member.snapshot)}. Last response: ${member.heardAgo} ms ago`]
  }
  if (!CatchUp.isKnown(member)) return [`  ${member.id} has not yet reported its log position to this leader`]
  return member.behind === 0 || isKeepingUp(member)
    ? []
    : [`  ${member.id} is missing ${member.behind} of ${last} entries. Last response: ${member.heardAgo} ms ago`]
}

export const print = (id: string, { log, members, reasons }: Engine.Explain.Explanation): string =>
  [
    `${id} reports:`,
    ...reasons.map((reason) => `  ${HelpText.withCommands(reason)}`),
    ...members.flatMap((member) => describeLag(member, log.last))
  ].join("\n")

/** The nodes to query: the leader or, without one, every reachable node. */
const defaultTargets = (poll: PollNodes.PollNodes): ReadonlyArray<string> =>
  poll.leader === undefined ? [...poll.responses.keys()] : [poll.leader.id]

/** Marks the message of a `state` alarm, which otherwise reads like a current condition. */
const markAlarm = ({ responses }: PollNodes.PollNodes) => (text: string): string =>
  [...responses.values()].some(({ alarms }) => alarms.some(({ kind, message }) => kind === "state" && message === text))
    ? `${text} (uncleared alarm, which can remain after a repair)`
    : text

/** Removes the leader's advice to query these members, whose reasons are printed too. */
const withoutReferrals = (text: string, ids: ReadonlyArray<string>): string =>
  ids.reduce((rest, id) => rest.replace(`. Query ${id} for the cause`, ""), text)

/** Lists each node's alarms and, if the node is blocked, the reason. Skips the messages in `mentioned`. */
const problemsOf = (
  poll: PollNodes.PollNodes,
  blocked: BlockedMembers.Blocked,
  mentioned: ReadonlySet<string>
): ReadonlyArray<string> =>
  [...poll.responses.values()].flatMap(({ alarms, id }) => {
    const messages = alarms.map(({ message }) => message)
    const unmentioned = BlockedMembers.withoutRepeats(messages.concat(blocked.get(id) ?? []))
      .filter((message) => !mentioned.has(message))
    return unmentioned.length === 0
      ? []
      : [[`${id} reports:`, ...unmentioned.map(markAlarm(poll)).map((message) => `  ${message}`)].join("\n")]
  })

export const command = Command.make(
  "explain",
  {
    id: Argument.String("id").pipe(
      Argument.withDescription("Node to query (default: the leader, or every node if there is no leader)"),
      Argument.optional
    ),
    entry: Flag.Int("entry").pipe(
      Flag.withMetavar("INDEX"),
      Flag.withDescription("Log index to explain (default: the last entry)"),
      Flag.optional
    ),
    json: Output.flag,
    ...Connect.flags
  },
  Connect.handler(Effect.fnUntraced(function*(cluster, { entry, id, json }) {
    const poll = yield* PollNodes.withProgress(cluster)
    const names = Option.isSome(id) ? [yield* MemberNames.oneOf(id.value, poll.members)] : defaultTargets(poll)
    if (names.length === 0) return yield* UnreachableHints.ofAll(poll.unreachable.values())
    const explanations = yield* Effect.forEach(
      names,
      (name) =>
        cluster.operator.node(name).explain(Option.getOrUndefined(entry)).pipe(
          Effect.map((explanation) => [name, explanation] as const),
          Effect.mapError(UnreachableHints.of)
        )
    )
    const mentioned = new Set(explanations.flatMap(([, { reasons }]) => reasons))
    const blocked = yield* BlockedMembers.find(cluster, [...poll.responses.keys()])
    const outage = BlockedMembers.outageOf(poll, blocked)
    const others = [
      ...Option.isSome(id) ? [] : problemsOf(poll, blocked, mentioned),
      ...outage === undefined ? [] : [outage]
    ]
    const reports = explanations.map(([name, explanation]) =>
      print(name, { ...explanation, reasons: BlockedMembers.withoutRepeats(explanation.reasons).map(markAlarm(poll)) })
    )
    const text = withoutReferrals([...reports, ...others].join("\n\n"), Option.isSome(id) ? [] : [...blocked.keys()])
    yield* Output.print(json, text, Object.fromEntries(explanations))
  }))
).pipe(
  Command.withShortDescription("Explain why there is no leader or why an entry is not committed"),
  Command.withDescription(`Prints each queried node's view of the cluster. ${HelpText.queryExitCodes}`),
  Command.withExamples([
    { command: "effect-raft explain", description: "Show what is blocking the cluster" },
    { command: "effect-raft explain n2", description: "Show n2's view" }
  ])
)
