/**
 * Cluster bootstrap: when nodes with empty logs may form a new cluster.
 *
 * The first leader writes the first entry. If a cluster already exists, nodes with empty logs could elect their own
 * leader and create a second cluster. An initial member therefore sends a pre-vote to all other members,
 * and abandons the election if any of them rejects the pre-vote. A node does so if it has seen an existing cluster
 * or has different initial members.
 *
 * With `needsAllFounders`, a silent member prevents the bootstrap too. Otherwise, a quorum of new nodes that cannot
 * reach any existing member can bootstrap a second cluster. The cluster IDs then keep the two clusters separate.
 */
import type { Receive } from "../../data/Input.ts"
import * as Log from "../../data/Log.ts"
import { epochOf, type LogPosition } from "../../data/LogPosition.ts"
import * as Membership from "../../data/membership/Membership.ts"
import type { AppendEntries } from "../../data/Message.ts"
import { type Next, next } from "../../data/Next.ts"
import type { State } from "../../data/State.ts"
import { confirmedOrigin, identityOf, isEmpty, rewriteBoundary } from "./ClusterId.ts"

/** Whether winning an election would bootstrap a cluster, so that the bootstrap checks apply. */
export const isBootstrapping = (state: State): boolean => identityOf(state).drawn > 0 && isEmpty(state)

/**
 * Whether this node bootstraps only once every initial member agrees, because a silent one may have a cluster's data.
 */
export const needsAllMembers = (state: State): boolean =>
  state.settings.needsAllFounders === true && isBootstrapping(state)

/** Whether this node has an empty log and must be added to an existing cluster. */
export const belongsElsewhere = (state: State): boolean =>
  isEmpty(state) && (identityOf(state).met !== undefined || confirmedOrigin(state.log) !== undefined)

/**
 * Whether `belongsElsewhere` holds and no leader has made contact for an election timeout.
 */
export const waitsToBeAdded = (state: State): boolean => {
  const { heardLeaderAt, now, settings: { electionTimeout } } = state
  const since = Math.max(heardLeaderAt, identityOf(state).met?.at ?? Number.NEGATIVE_INFINITY)
  return belongsElsewhere(state) && now - since >= electionTimeout
}

/**
 * Whether the bootstrap rules allow this node to vote for a candidate. If both logs are empty, the vote is forbidden
 * when a cluster already exists or the initial members differ.
 */
export const allowsBootstrap = (state: State, last: LogPosition, { past }: Receive): boolean =>
  last.index > 0 || !isEmpty(state) || (!belongsElsewhere(state) && !hasOtherInitialMembers(state, past?.founders ?? 0))

/** Whether this node and a peer have empty logs and different initial members. */
export const hasOtherInitialMembers = (state: State, founders: number): boolean => {
  const own = isEmpty(state) ? identityOf(state).founders : 0
  return own !== 0 && founders !== 0 && founders !== own
}

/**
 * Whether a peer has different initial members and no cluster exists yet. Bootstrap is blocked until an operator
 * corrects the lists.
 */
export const hasBootstrapConflict = (state: State): boolean =>
  isBootstrapping(state) && identityOf(state).objections.length > 0

/**
 * Discards this node's configured initial members if the cluster started with a different list. The node detects this
 * from the first membership entry that the leader sends. The discarded list never took effect.
 */
export const dropUnusedInitialMembers = (state: State, { memberships: [first], runs }: AppendEntries): Next => {
  const { boundary, memberships } = state.log
  const isFirst = first !== undefined && boundary.index === 0 && !memberships.some(({ index }) => index < first.index)
  if (!isFirst || Membership.mayFollow(boundary.membership, first.membership)) return next(state)
  // Keep the list if the entry is from a newer epoch, because disaster recovery can force any membership
  // (`LastResort`).
  const term = runs.findLast(({ start }) => start <= first.index)?.term ?? 0
  if (epochOf(term) > epochOf(Log.lastTerm(state.log))) return next(state)
  const { format, origin } = boundary.membership
  return rewriteBoundary(state, {
    ...Membership.none,
    ...(format !== undefined && { format }),
    ...(origin !== undefined && { origin })
  })
}
