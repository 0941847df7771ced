/**
 * Changes the members of a running cluster, and waits until that is done.
 *
 * A change that is in force already succeeds, so the command may ask again: after an election, and when the node did
 * not know the outcome in time. It names the membership that it saw before it first asked. So it does not repeat a
 * change that another operator has undone meanwhile. `Operator` does the same for programs, at one node and for a
 * limited time.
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
    Flag.withDescription("Make the change even if too few of the remaining voters answer"),
    Flag.withDefault(false)
  )
}

/** Chooses the change by the membership in force, or says why there is none to make. */
export type Choose = (current: Membership.Membership) => Membership.Change | Failure

export interface Options {
  readonly ignoresHealth?: boolean
  /** Whether the change has reached its aim, if that can be so before the last new member has caught up. */
  readonly isReached?: (members: ReadonlyArray<Membership.Member>) => boolean
}

type ChangeError = FindLeader.NoLeader | Unreachable | NotLeader | MembershipError | Unknown | Fatal

/**
 * Whether the command asks again after an error, because the reason may go away by itself. With `isOpen`, an earlier
 * request may still take effect.
 */
const mayPass = (error: Failure | ChangeError, isOpen: boolean): boolean => {
  switch (error._tag) {
    case "NoLeader":
      return error.isAnswered
    case "MembershipError":
      return error.reason === "Pending" || (error.reason === "Stale" && !isOpen)
    case "Unreachable":
      return error.reason === "Absent" || error.reason === "Silent" || error.reason === "Refused"
    default:
      return error._tag === "NotLeader" || error._tag === "Unknown"
  }
}

const persist = (cluster: Cluster, choose: Choose, ignoresHealth: boolean): Effect.Effect<LogPosition.Index, Failure> =>
  Effect.suspend(() => {
    /** The membership before the first request whose outcome is not known. */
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
    return Retry.persist(attempt, {
      mayPass: (error) => mayPass(error, before !== undefined),
      isNew: ({ _tag }) => _tag === "Unknown"
    }).pipe(Effect.mapError((error) => NodeError.toFailure(error, before !== undefined)))
  })

/** Waits until the members are as wanted. */
const reached = (cluster: Cluster, isReached: NonNullable<Options["isReached"]>) =>
  FindLeader.find(cluster).pipe(
    Effect.map(({ status }) => status),
    Effect.filterOrFail(({ commit, members, membershipIndex }: RaftStatus) =>
      membershipIndex <= commit && isReached(members)
    ),
    Effect.map(({ membershipIndex }) => membershipIndex),
    Effect.retry(Schedule.spaced("500 millis")),
    // The schedule never ends.
    Effect.catch(() => Effect.never)
  )

/** Succeeds with the index of the entry with the change. */
export const make = (
  cluster: Cluster,
  choose: Choose,
  { ignoresHealth = false, isReached }: Options = {}
): Effect.Effect<LogPosition.Index, Failure> => {
  const change = persist(cluster, choose, ignoresHealth)
  return isReached === undefined ? change : Effect.raceFirst(change, reached(cluster, isReached))
}
