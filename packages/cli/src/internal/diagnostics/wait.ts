/** `effect-raft wait`: blocks until there is a leader, or until one or all members are ready. */
import type { LogPosition } from "effect-raft/engine"
import { isManaged, predecessorsOf } from "effect-raft/shared/PeerList"
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Connect from "../connection/connect.ts"
import * as MemberNames from "../connection/memberNames.ts"
import * as PollNodes from "../connection/pollNodes.ts"
import * as Timeout from "../connection/timeout.ts"
import * as UnreachableHints from "../connection/unreachableHints.ts"
import { toggle } from "../flags/toggle.ts"
import { Failure } from "../terminal/failure.ts"
import * as FormatUnits from "../terminal/formatUnits.ts"
import * as Output from "../terminal/output.ts"
import * as Progress from "../terminal/progress.ts"
import * as BlockedMembers from "./blockedMembers.ts"

/** The condition to wait for: a leader, all members, or one member. */
export type Condition = "leader" | "all" | { readonly id: string }

/** The polling interval, in milliseconds. */
const pollInterval = 500

/**
 * Why a member is not ready, or undefined if it is ready. A ready member has applied the index `target`. That index is
 * fixed, because a member of a busy cluster might never reach the leader's latest commit index.
 */
const notReadyReason = Effect.fnUntraced(function*(
  { operator }: Connect.Cluster,
  id: string,
  { responses, members, unreachable }: PollNodes.PollNodes,
  target: LogPosition.Index
) {
  const member = members.find((each) => each.id === id)
  if (member === undefined) return `${id} is not a member`
  const status = responses.get(id)
  const error = unreachable.get(id)
  if (status === undefined) {
    return `${id} is unreachable${error === undefined ? "" : `: ${UnreachableHints.explain(error)}`}`
  }
  if (status.stopped !== undefined) return `${id} stopped after a fatal error: ${status.stopped.message}`
  // This request must follow the status, because applying the entries up to `target` can start a check.
  const explanation = yield* Effect.result(operator.node(id).explain())
  if (Result.isFailure(explanation)) return `${id} is unreachable: ${UnreachableHints.explain(explanation.failure)}`
  const blocked = BlockedMembers.reasonOf(explanation.success)
  if (blocked !== null) return `${id} is blocked: ${blocked}`
  if (status.leader === undefined) return `${id} has no leader`
  const [predecessor] = isManaged(member) ? predecessorsOf(members, id) : []
  if (predecessor !== undefined) return `${id} has not replaced ${predecessor.id} yet`
  if (member.isWitness === true) return undefined
  const applied = PollNodes.appliedBy(status)
  if (applied < target) return `${id} is ${FormatUnits.of(target - applied, "entry", "entries")} behind`
  const { holdsReads, waiting = [] } = explanation.success
  return holdsReads === true ? [`${id} is still checking its state`].concat(waiting).join(": ") : undefined
})

/** Why no node has responded. One line, because it is also the progress message. */
const unreachableReason = ({ unreachable }: PollNodes.PollNodes): string => {
  const [first] = unreachable.values()
  return `no node is reachable${first === undefined ? "" : `: ${UnreachableHints.messageOf(first)}`}`
}

/** The members that must be ready. */
const awaitedIds = (condition: Condition, members: PollNodes.PollNodes["members"]): ReadonlyArray<string> => {
  if (typeof condition === "object") return MemberNames.allOf(condition.id, members)
  return condition === "all" ? members.map(({ id }) => id) : []
}

/** Polls until the condition holds. After each unsuccessful poll, calls `onPending` with the reason for waiting. */
export const until = Effect.fnUntraced(function*(
  cluster: Connect.Cluster,
  condition: Condition,
  onPending: (reason: string) => void
) {
  /**
   * The entry that members must apply: the leader's last entry when a poll first saw that leader's term. The commit
   * index is not used, because it may lag on a new leader.
   */
  let target: LogPosition.LogPosition = { term: 0, index: 0 }
  while (true) {
    const poll = yield* PollNodes.make(cluster)
    const { responses, leader, members } = poll
    if (leader !== undefined && leader.term > target.term) target = { term: leader.term, index: leader.last }
    if (leader !== undefined && condition === "leader") return leader.id
    const ids = awaitedIds(condition, members)
    const checks = ids.map((id) => notReadyReason(cluster, id, poll, target.index))
    const reasons = (yield* Effect.all(checks, { concurrency: "unbounded" })).filter((reason) => reason !== undefined)
    if (leader !== undefined && reasons.length === 0) return leader.id
    const leaderless = leader === undefined ? ["the cluster has no leader"] : []
    onPending(responses.size === 0 ? unreachableReason(poll) : [...leaderless, ...reasons].join("; "))
    yield* Effect.sleep(pollInterval)
  }
})

export const command = Command.make(
  "wait",
  {
    id: Argument.String("id").pipe(
      Argument.withDescription("Wait until this member is ready (default: wait for a leader)"),
      Argument.optional
    ),
    all: toggle("all", "Wait until all members are reachable and caught up"),
    timeout: Timeout.flag("Maximum time to wait"),
    ...Connect.flags
  },
  Effect.fnUntraced(function*({ all, id, timeout, ...connection }) {
    const limit = yield* Timeout.read(timeout)
    if (all && Option.isSome(id)) {
      return yield* new Failure({ code: 2, sentence: `Specify either ${id.value} or --all, not both` })
    }
    const condition: Condition = Option.match(id, { onNone: () => all ? "all" : "leader", onSome: (id) => ({ id }) })
    yield* Connect.using(
      connection,
      Effect.fnUntraced(function*(cluster) {
        let reason = "no node has responded"
        const reached = until(cluster, condition, (latest) => void (reason = latest)).pipe(Effect.timeoutOption(limit))
        const leader = yield* Progress.during(reached, Effect.sync(() => reason))
        if (Option.isNone(leader)) {
          return yield* new Failure({ code: 1, sentence: `Timed out after ${timeout}: ${reason}` })
        }
        const prefix = condition === "all"
          ? "All members are ready, and"
          : typeof condition === "object"
          ? `${condition.id} is ready, and`
          : ""
        yield* Output.say(`${prefix} ${leader.value} is the leader.`.trimStart())
      })
    )
  })
).pipe(
  Command.withShortDescription("Wait for a leader, a member or all members"),
  Command.withDescription(
    "For scripts. A member is ready when it is reachable, is not blocked, has a leader, has applied everything "
      + "committed before the wait started, and has finished checking its state. "
      + "Exit codes: 0 ready, 1 timed out, 2 invalid usage."
  ),
  Command.withExamples([
    { command: "effect-raft wait --timeout 5min", description: "Wait for a new cluster to elect a leader" },
    { command: "effect-raft wait n2", description: "Wait for n2 during a rolling upgrade" },
    { command: "effect-raft wait --all", description: "Wait for all members before a test" }
  ])
)
