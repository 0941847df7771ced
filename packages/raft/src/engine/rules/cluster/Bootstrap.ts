/**
 * When nodes with empty logs found a cluster, and when they must not.
 *
 * The first leader of a cluster writes the first entry. If a cluster exists already, nodes with empty logs could elect
 * a leader among themselves and begin a second one beside it. So a founder first asks all others (pre-vote,
 * `Election`), and gives up if anyone refuses. A node refuses if it knows of a cluster, or was given other founders.
 *
 * New nodes that reach no member of a cluster can still found a second one. Nothing but a coordinator could prevent
 * that; the origins then keep the two apart.
 */
import type { Receive } from "../../data/Input.ts"
import * as Log from "../../data/Log.ts"
import { epochOf, type LogPosition } from "../../data/LogPosition.ts"
import * as Membership from "../../data/membership/Membership.ts"
import type { AppendEntries } from "../../data/Message.ts"
import { type Next, next } from "../../data/Next.ts"
import type { State } from "../../data/State.ts"
import { confirmedOrigin, identityOf, isEmpty, rewriteBoundary } from "./ClusterId.ts"

/** Whether this node would found a cluster by winning an election, and is careful about it. */
export const isFounding = (state: State): boolean => identityOf(state).drawn > 0 && isEmpty(state)

/** Whether a cluster exists already that this node, whose log is empty, has to be added to. */
export const belongsElsewhere = (state: State): boolean =>
  isEmpty(state) && (identityOf(state).met !== undefined || confirmedOrigin(state.log) !== undefined)

/** Whether such a node has heard no leader for an election timeout, although one could have been told of it. */
export const waitsToBeAdded = (state: State): boolean => {
  const { heardLeaderAt, now, settings: { electionTimeout } } = state
  const since = Math.max(heardLeaderAt, identityOf(state).met?.at ?? Number.NEGATIVE_INFINITY)
  return belongsElsewhere(state) && now - since >= electionTimeout
}

/**
 * Whether a node with an empty log helps a candidate with an empty log to found a cluster: not if one exists already,
 * and not if the two were given different founders.
 */
export const agreesToFound = (state: State, last: LogPosition, { past }: Receive): boolean =>
  last.index > 0 || !isEmpty(state) || (!belongsElsewhere(state) && !hasOtherFounders(state, past?.founders ?? 0))

/** Whether both nodes have empty logs, and were given different founders. */
export const hasOtherFounders = (state: State, founders: number): boolean => {
  const own = isEmpty(state) ? identityOf(state).founders : 0
  return own !== 0 && founders !== 0 && founders !== own
}

/**
 * Whether this node has met one that was given other founders, and no cluster exists yet. None is founded until an
 * operator has corrected the lists.
 */
export const disputesFounders = (state: State): boolean => isFounding(state) && identityOf(state).objections.length > 0

/**
 * A node that was given founders may be added to a cluster that began with others. The first membership that the leader
 * sends shows it. Then the list of founders goes: it was never in force.
 */
export const dropOtherFounders = (state: State, { memberships: [first], runs }: AppendEntries): Next => {
  const { boundary, memberships } = state.log
  const isFirst = first !== undefined && boundary.index === 0 && !memberships.some(({ index }) => index < first.index)
  if (!isFirst || Membership.mayFollow(boundary.membership, first.membership)) return next(state)
  // A forced membership need not follow from the one before (`LastResort`).
  const term = runs.findLast(({ start }) => start <= first.index)?.term ?? 0
  if (epochOf(term) > epochOf(Log.lastTerm(state.log))) return next(state)
  const { format, origin } = boundary.membership
  return rewriteBoundary(state, {
    ...Membership.none,
    ...(format !== undefined && { format }),
    ...(origin !== undefined && { origin })
  })
}
