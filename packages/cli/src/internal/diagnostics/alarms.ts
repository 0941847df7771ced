/** `effect-raft alarms`: lists and clears alarms. */
import type { Alarm, RaftStatus } from "effect-raft/Raft"
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Connect from "../connection/connect.ts"
import * as MemberNames from "../connection/memberNames.ts"
import * as NodeError from "../connection/nodeError.ts"
import * as PollNodes from "../connection/pollNodes.ts"
import * as UnreachableHints from "../connection/unreachableHints.ts"
import * as HelpText from "../flags/helpText.ts"
import { Failure, nothingChanged } from "../terminal/failure.ts"
import * as Output from "../terminal/output.ts"
import * as AlarmTable from "./alarmTable.ts"

const base = Command.make("alarms").pipe(Command.withSharedFlags({ json: Output.flag, ...Connect.flags }))

const unsupported = (id: string): string => `${id} runs a version without alarm support`

/** Warnings for nodes whose alarms are missing from the list. */
const warningsOf = ({ responses, unreachable }: PollNodes.PollNodes): ReadonlyArray<string> => [
  ...[...responses.values()].flatMap(({ alarms, id }) => alarms === undefined ? [unsupported(id)] : []),
  ...[...unreachable.values()].map(UnreachableHints.messageOf)
]

/**
 * The errors of unreachable members. The settings may still list a removed node, so nodes outside the leader's
 * membership are skipped. Without a leader the membership may be stale, so no node is skipped.
 */
const unreachableMembers = ({ leader, members, unreachable }: PollNodes.PollNodes) =>
  [...unreachable].flatMap(([name, error]) =>
    leader === undefined || members.some(({ address, id }) => name === id || name === address) ? [error] : []
  )

const printErrors = (messages: ReadonlyArray<string>) =>
  Effect.forEach(messages, (message) => Output.complain(message), { discard: true })

/** The given node, or all reachable nodes by default. */
const targetsOf = (
  poll: PollNodes.PollNodes,
  id: string | undefined
): Effect.Effect<ReadonlyArray<RaftStatus>, Failure> => {
  if (id === undefined) return Effect.succeed([...poll.responses.values()])
  const status = poll.responses.get(id)
  const error = poll.unreachable.get(id)
  if (error !== undefined) return Effect.fail(NodeError.toFailure(error))
  if (status === undefined) return Effect.fail(nothingChanged(`${id} is not a member`))
  return status.alarms === undefined ? Effect.fail(nothingChanged(unsupported(id))) : Effect.succeed([status])
}

/** Clears alarms of one kind, or all alarms, on the nodes that have any. Fails only if every request fails. */
export const clearOn = Effect.fnUntraced(function*(
  { operator }: Pick<Connect.Cluster, "operator">,
  targets: ReadonlyArray<RaftStatus>,
  kind: string | undefined
) {
  const matches = (alarm: Alarm) => kind === undefined || alarm.kind === kind
  const results = yield* Effect.forEach(
    targets.filter(({ alarms }) => alarms.some(matches)),
    ({ id }) => Effect.result(Effect.map(operator.node(id).clearAlarms(kind), (alarms) => ({ id, alarms }))),
    { concurrency: "unbounded" }
  )
  const errors = results.filter(Result.isFailure).map(({ failure }) => failure)
  // If every request failed, report only the first error.
  const [first] = errors
  if (first !== undefined && errors.length === results.length) return yield* NodeError.toFailure(first)
  return {
    cleared: AlarmTable.merge(results.filter(Result.isSuccess).map(({ success }) => success)),
    failures: errors.map((error) => error._tag === "Unreachable" ? UnreachableHints.messageOf(error) : error.message)
  }
})

const clear = Command.make(
  "clear",
  {
    id: Argument.String("id").pipe(
      Argument.withDescription("Node whose alarms to clear (default: all nodes)"),
      Argument.optional
    ),
    kind: Flag.Literals("kind", ["disk", "command", "state", "room", "stuck", "replay", "deadline"]).pipe(
      Flag.withDescription("Clear only alarms of this kind"),
      Flag.optional
    )
  },
  Effect.fnUntraced(function*({ id, kind }) {
    const { json, ...connection } = yield* base
    yield* Connect.using(
      connection,
      Effect.fnUntraced(function*(cluster) {
        const poll = yield* PollNodes.withProgress(cluster)
        if (poll.responses.size === 0) return yield* UnreachableHints.ofAll(poll.unreachable.values())
        const member = Option.isSome(id) ? yield* MemberNames.oneOf(id.value, poll.members) : undefined
        const targets = yield* targetsOf(poll, member)
        const { cleared, failures } = yield* clearOn(cluster, targets, Option.getOrUndefined(kind))
        const text = cleared.length === 0
          ? "No alarms to clear."
          : ["Cleared:", ...AlarmTable.print(cleared)].join("\n")
        yield* Output.print(json, text, { cleared })
        const skipped = Option.isSome(id) ? [] : unreachableMembers(poll)
        const all = [...failures, ...skipped.map(({ node }) => `${node} is unreachable; its alarms were not cleared`)]
        if (all.length === 0) return
        yield* printErrors(all)
        return yield* new Failure({ code: 1 })
      })
    )
  })
).pipe(
  Command.withShortDescription("Clear alarms"),
  Command.withDescription(`Clears alarms and prints them. A new occurrence raises a new alarm. ${HelpText.exitCodes}`),
  Command.withExamples([
    { command: "effect-raft alarms clear", description: "Clear all alarms on all nodes" },
    {
      command: "effect-raft alarms clear n3 --kind disk",
      description: "Clear n3's disk alarms after checking its disk"
    }
  ])
)

export const command = base.pipe(
  Command.withHandler(Connect.handler(Effect.fnUntraced(function*(cluster, { json }) {
    const poll = yield* PollNodes.withProgress(cluster)
    if (poll.responses.size === 0) return yield* UnreachableHints.ofAll(poll.unreachable.values())
    const alarms = AlarmTable.merge(poll.responses.values())
    yield* Output.print(json, alarms.length === 0 ? "No alarms." : AlarmTable.print(alarms).join("\n"), { alarms })
    yield* printErrors(warningsOf(poll))
  }))),
  Command.withSubcommands([clear]),
  Command.withShortDescription("List or clear alarms"),
  Command.withDescription(
    "Lists alarms for data loss on a disk, commands that threw, stuck deadlines and state divergence. Most alarms "
      + `persist across restarts until \`effect-raft alarms clear\`. ${HelpText.queryExitCodes}`
  ),
  Command.withExamples([{
    command: "effect-raft alarms",
    description: "List alarms with their nodes and start times"
  }])
)
