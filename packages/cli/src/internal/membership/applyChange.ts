/**
 * Applies a membership change and waits for it to complete.
 *
 * Changes are idempotent, so the CLI retries after an election or an unknown outcome. However, another operator may
 * undo the change between two attempts. Each retry after an unknown outcome therefore carries the original membership
 * index, and the leader rejects a stale retry. `Operator` retries in the same way, but against one node and for a
 * limited time.
 */
import { type LogPosition, Membership } from "effect-raft/engine"
import type { RaftStatus } from "effect-raft/Raft"
import { type Fatal, type MembershipError, NotLeader, type Unknown, type Unreachable } from "effect-raft/RaftError"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schedule from "effect/Schedule"
import type { Cluster } from "../connection/connect.ts"
import * as FindLeader from "../connection/findLeader.ts"
import * as Retry from "../connection/retry.ts"
import { toggle } from "../flags/toggle.ts"
import type { Failure } from "../terminal/failure.ts"
import * as ChangeFailure from "./changeFailure.ts"

export const flags = {
  ignoreHealth: toggle("ignore-health", "Apply the change even if too few of the remaining voters are reachable")
}

/** Computes the change from the current membership, or fails if no valid change exists. */
export type Choose = (current: Membership.Membership) => Membership.Change | Failure

export interface Options {
  readonly ignoresHealth?: boolean
  /**
   * Ends the wait as soon as the committed membership passes this check. For example, `move` waits only for the new
   * address, even if another member is still catching up.
   */
  readonly isReached?: (members: ReadonlyArray<Membership.Member>) => boolean
}

type ChangeError = FindLeader.NoLeader | Unreachable | NotLeader | MembershipError | Unknown | Fatal

/** Whether the error may be transient. `isPending` means that an earlier attempt may still take effect. */
const isRetryable = (error: Failure | ChangeError, isPending: boolean): boolean => {
  switch (error._tag) {
    case "NoLeader":
      return error.anyResponded
    case "MembershipError":
      return error.reason === "Pending" || (error.reason === "Stale" && !isPending)
    case "Unreachable":
      return error.reason === "Absent" || error.reason === "Silent" || error.reason === "Refused"
    default:
      return error._tag === "NotLeader" || error._tag === "Unknown"
  }
}

const removesVoter = (change: Membership.Change, id: LogPosition.NodeId): boolean =>
  change._tag === "Replace" ? !change.voters.includes(id) : change._tag === "Remove" && change.id === id

/**
 * Transfers leadership to a voter that remains after the change, because requests wait for an election timeout when a
 * leader removes itself. Returns the new leader, or `undefined` if the transfer fails.
 */
const transferAway = Effect.fnUntraced(
  function*(
    cluster: Cluster,
    leader: FindLeader.FindLeader,
    current: Membership.Membership,
    change: Membership.Change
  ) {
    const candidates = current.voters.filter((id) => !removesVoter(change, id) && Membership.mayLead(current, id))
    const statuses = yield* Effect.forEach(candidates, (id) => Effect.option(cluster.operator.node(id).status), {
      concurrency: "unbounded"
    })
    const priorityOf = ({ id }: RaftStatus) => Membership.priority(current, id)
    const [best] = statuses.flatMap(Option.toArray)
      .sort((one, other) => priorityOf(other) - priorityOf(one) || other.applied - one.applied)
    return best && (yield* leader.node.transfer(best.id))
  },
  Effect.orElseSucceed(() => undefined)
)

const submit = (cluster: Cluster, choose: Choose, ignoresHealth: boolean): Effect.Effect<LogPosition.Index, Failure> =>
  Effect.suspend(() => {
    /** Set when an attempt first fails with `Unknown`. Holds the membership index that this attempt expected. */
    let before: LogPosition.Index | undefined
    let hasTriedTransfer = false
    const attempt = Effect.gen(function*() {
      const found = yield* FindLeader.find(cluster)
      const { node, status } = found
      const seen = before ?? status.membershipIndex
      const { membership } = yield* node.summary
      const change = choose(membership)
      if (change._tag === "Failure") return yield* change
      if (!hasTriedTransfer && removesVoter(change, found.id)) {
        hasTriedTransfer = true
        const leader = yield* transferAway(cluster, found, membership, change)
        if (leader !== undefined) return yield* new NotLeader({ leader })
      }
      return yield* node.changeMembership(change, { expected: seen, ignoresHealth }).pipe(
        Effect.tapError(({ _tag }) => Effect.sync(() => void (_tag === "Unknown" && (before = seen))))
      )
    })
    return Retry.retry(attempt, {
      isRetryable: (error) => isRetryable(error, before !== undefined),
      resetsTimeout: ({ _tag }) => _tag === "Unknown"
    }).pipe(Effect.catch((error) => Effect.flip(ChangeFailure.of(cluster, error, before !== undefined))))
  })

/** Waits until the committed membership satisfies `isReached`. */
const awaitMembership = (cluster: Cluster, isReached: NonNullable<Options["isReached"]>) =>
  FindLeader.find(cluster).pipe(
    Effect.map(({ status }) => status),
    Effect.filterOrFail(({ commit, members, membershipIndex }: RaftStatus) =>
      membershipIndex <= commit && isReached(members)
    ),
    Effect.map(({ membershipIndex }) => membershipIndex),
    Effect.retry(Schedule.spaced("500 millis")),
    // Unreachable: the schedule retries forever.
    Effect.catch(() => Effect.never)
  )

/** Applies the change and returns the index of its log entry. */
export const make = (
  cluster: Cluster,
  choose: Choose,
  { ignoresHealth = false, isReached }: Options = {}
): Effect.Effect<LogPosition.Index, Failure> => {
  const change = submit(cluster, choose, ignoresHealth)
  return isReached === undefined ? change : Effect.raceFirst(change, awaitMembership(cluster, isReached))
}
