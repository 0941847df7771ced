/** `effect-raft snapshot`: takes a snapshot on a node, for example before a backup. */
import { type LogPosition, Quorum } from "effect-raft/engine"
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schedule from "effect/Schedule"
import * as Connect from "../connection/connect.ts"
import * as FindLeader from "../connection/findLeader.ts"
import * as MemberNames from "../connection/memberNames.ts"
import * as NodeError from "../connection/nodeError.ts"
import * as PollNodes from "../connection/pollNodes.ts"
import * as BlockedMembers from "../diagnostics/blockedMembers.ts"
import * as HelpText from "../flags/helpText.ts"
import { Failure } from "../terminal/failure.ts"
import * as Output from "../terminal/output.ts"
import * as Progress from "../terminal/progress.ts"

/** How long one attempt waits for the leader to commit its entries. */
const commitTimeout = "3 seconds"

/**
 * Waits until the leader has committed the log that it had at first, and returns its commit index. Until then, that
 * index may lack commands that an earlier leader has acknowledged (§6.4), or a follower after a commit notice.
 */
const currentCommitIndex = ({ node, status: first }: FindLeader.FindLeader) =>
  first.commit >= first.last ? Effect.succeed(first.commit) : node.status.pipe(
    Effect.repeat({
      schedule: Schedule.spaced("50 millis"),
      until: ({ commit, term }) => commit >= first.last || term !== first.term
    }),
    Effect.map(({ commit, role, term }) => role === "leader" && term === first.term ? commit : undefined),
    Effect.timeoutOrElse({ duration: commitTimeout, orElse: () => Effect.undefined })
  )

/**
 * A commit index that covers every command acknowledged so far, or undefined if it cannot be determined. A deposed
 * leader may lack the latest entries, so a quorum must confirm that it has seen no higher term.
 */
export const confirmedCommitIndex = Effect.fnUntraced(function*(cluster: Connect.Cluster) {
  const leader = yield* FindLeader.find(cluster)
  const { node, status } = leader
  const { membership } = yield* node.summary
  const { responses } = yield* PollNodes.make(cluster)
  const current = [...responses.values()].filter(({ term }) => term <= status.term).map(({ id }) => id)
  return Quorum.isMajority(membership, current) ? yield* currentCommitIndex(leader) : undefined
}, Effect.repeat({ schedule: Schedule.spaced("200 millis"), times: 3, while: (index) => index === undefined }))

interface WaitOptions {
  /** Timeout for the node to catch up, in milliseconds. */
  readonly timeout: number
  readonly orElse: (reason: string) => Failure
}

/** Waits until the node has applied the entry. */
export const untilApplied = (
  { operator }: Connect.Cluster,
  id: string,
  index: LogPosition.Index,
  { orElse, timeout }: WaitOptions
) =>
  Effect.repeat(operator.node(id).status, {
    schedule: Schedule.spaced("100 millis"),
    until: ({ applied, stopped }) => applied >= index || stopped !== undefined
  }).pipe(Effect.timeoutOrElse({
    duration: timeout,
    orElse: () => Effect.fail(orElse(`${id} has not yet applied acknowledged entry ${index}`))
  }))

/** Waits until the node is blocked, and returns its reason. */
export const untilBlocked = Effect.fnUntraced(function*({ operator }: Connect.Cluster, id: string) {
  while (true) {
    const reason = BlockedMembers.reasonOf(yield* Effect.delay(operator.node(id).explain(), "1 second"))
    if (reason !== null) return reason
  }
})

/** Five minutes: a node that just started may have to load a large snapshot and replay a long log. */
const timeout = 300_000

const failed = (id: string, reason: string) =>
  new Failure({ code: 1, sentence: `${id} failed to take a snapshot and will retry: ${reason}` })

/** Takes a snapshot on the given node, or on the leader. */
export const take = Effect.fnUntraced(function*(cluster: Connect.Cluster, nodeId: string | undefined) {
  // A quorum is optional here, so that the last survivor of a cluster can be backed up.
  const atLeast = Option.getOrUndefined(yield* Effect.option(confirmedCommitIndex(cluster)))
  const id = nodeId ?? (yield* FindLeader.find(cluster)).id
  const orElse = (reason: string) => new Failure({ code: 1, sentence: `No snapshot was taken: ${reason}` })
  yield* untilApplied(cluster, id, atLeast ?? 0, { timeout, orElse }).pipe(
    Effect.raceFirst(Effect.flatMap(untilBlocked(cluster, id), orElse))
  )
  const index = yield* Effect.catchTag(
    cluster.operator.node(id).snapshot,
    "Unknown",
    (error) => Effect.fail(error.reason === undefined ? error : failed(id, error.reason))
  )
  if (index === 0) return yield* new Failure({ code: 2, sentence: `${id} did not take a snapshot: ${noCommitIndex}` })
  if (index < (atLeast ?? 0)) {
    // The node had applied entry `atLeast`, so an older snapshot means that the node has restarted since.
    const message = `The snapshot of ${id} lacks acknowledged entry ${atLeast}. Run the command again`
    return yield* new Failure({ code: 1, sentence: message })
  }
  return { id, index, isComplete: atLeast !== undefined }
}, Effect.mapError((error) => NodeError.toFailure(error)))

/** Why a node has no applied state to snapshot. */
const noCommitIndex = "a restarted node has no commit index until there is a leader. After permanent quorum loss, "
  + "run `effect-raft recover`"

export const command = Command.make(
  "snapshot",
  {
    id: Argument.String("id").pipe(
      Argument.withDescription("Node ID (default: the leader)"),
      Argument.optional
    ),
    json: Output.flag,
    ...Connect.flags
  },
  Connect.handler(
    Effect.fnUntraced(function*(cluster, { id, json }) {
      const name = Option.isSome(id) ? yield* MemberNames.resolve(cluster, id.value) : undefined
      const taken = yield* Progress.during(
        take(cluster, name),
        Effect.succeed(`taking a snapshot on ${name ?? "the leader"}`)
      )
      const warning = taken.isComplete ? "" : " No quorum was reachable, so other nodes may have newer entries."
      yield* Output.print(json, `Snapshot taken on ${taken.id} at entry ${taken.index}.${warning}`, taken)
    }),
    Connect.unlimited
  )
).pipe(
  Command.withShortDescription("Take a snapshot on a node"),
  Command.withDescription(
    `Takes a snapshot that includes every command acknowledged so far. Backups copy the latest snapshot. ${HelpText.exitCodes}`
  ),
  Command.withExamples([{
    command: "effect-raft snapshot n1",
    description: "Take a snapshot before backing up n1's data directory"
  }])
)
