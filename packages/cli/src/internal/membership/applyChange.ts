/**
 * Applies a membership change and waits for it to complete.
 *
 * A change that is already in effect succeeds, so it is safe to retry after an election or an unknown outcome. Each
 * retry carries the membership index seen before the first attempt, so a change that another operator has since undone
 * is not reapplied. `Operator` does the same for applications, but against one node and for a limited time.
 */
import type { LogPosition, Membership } from "effect-raft/engine"
import type { RaftStatus } from "effect-raft/Raft"
import type { Fatal, MembershipError, NotLeader, Unknown, Unreachable } from "effect-raft/RaftError"
import * as Flag from "effect/cli/Flag"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import type { Cluster } from "../connection/connect.ts"
import * as FindLeader from "../connection/findLeader.ts"
import * as NodeError from "../connection/nodeError.ts"
import * as Retry from "../connection/retry.ts"
import type { Failure } from "../terminal/failure.ts"

export const flags = {
  ignoreHealth: Flag.Boolean("ignore-health").pipe(
    Flag.withDescription("Apply the change even if too few of the remaining voters are reachable"),
    Flag.withDefault(false)
  )
}

/** Computes the change from the current membership, or fails if no valid change exists. */
export type Choose = (current: Membership.Membership) => Membership.Change | Failure

export interface Options {
  readonly ignoresHealth?: boolean
  /** Whether the goal is met, for changes that can take effect before pending members have caught up. */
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

const submit = (cluster: Cluster, choose: Choose, ignoresHealth: boolean): Effect.Effect<LogPosition.Index, Failure> =>
  Effect.suspend(() => {
    /** The membership index seen before the first attempt with an unknown outcome. */
    let before: LogPosition.Index | undefined
    const attempt = Effect.gen(function*() {
      const { node, status } = yield* FindLeader.find(cluster)
      const seen = before ?? status.membershipIndex
      const change = choose((yield* node.summary).membership)
      if (change._tag === "Failure") return yield* change
      return yield* node.changeMembership(change, { expected: seen, ignoresHealth }).pipe(
        Effect.tapError(({ _tag }) => Effect.sync(() => void (_tag === "Unknown" && (before = seen))))
      )
    })
    return Retry.retry(attempt, {
      isRetryable: (error) => isRetryable(error, before !== undefined),
      resetsTimeout: ({ _tag }) => _tag === "Unknown"
    }).pipe(Effect.mapError((error) => NodeError.toFailure(error, before !== undefined)))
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
