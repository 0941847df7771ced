/**
 * The quorum health check for membership changes.
 *
 * The leader rejects a change whose resulting voters have no live quorum, because the cluster could then neither elect
 * a leader nor revert the change.
 */
import * as Log from "../../data/Log.ts"
import type { NodeId } from "../../data/LogPosition.ts"
import * as Membership from "../../data/membership/Membership.ts"
import type { ChangeRefusal } from "../../data/Output.ts"
import * as Progress from "../../data/Progress.ts"
import type { Leader, State } from "../../data/State.ts"

/**
 * The voters after a change. Includes the learners that a pending `Replace` will promote, but not those of `AddVoter`
 * or `Promote`.
 */
const votersAfter = ({ replacement, voters }: Membership.Membership): ReadonlyArray<NodeId> =>
  replacement?.voters ?? voters

/** Whether a voter has responded recently. Learners count as alive, because they must catch up before they vote. */
const isAlive = ({ id, log, now, role, settings }: State<Leader>, voter: NodeId): boolean => {
  if (voter === id || !Membership.isVoter(Log.membership(log), voter)) return true
  const progress = Progress.find(role.progress, voter)
  return progress !== undefined && Progress.isAnswering(progress, now, settings.electionTimeout)
}

/** Why the voters of `membership` could not make progress now, or `undefined` if they could. */
export const healthProblem = (state: State<Leader>, membership: Membership.Membership): string | undefined => {
  const voters = votersAfter(membership)
  const alive = voters.filter((voter) => isAlive(state, voter))
  const silent = voters.filter((voter) => !alive.includes(voter)).join(", ")
  const change = `the voters would be ${voters.join(", ")}`
  if (2 * alive.length <= voters.length) return `${change}. Without a response from ${silent} they have no quorum`
  return alive.some((voter) => Membership.mayLead(membership, voter))
    ? undefined
    : `${change}. Without a response from ${silent} none of them can become leader`
}

export const checkChange = (
  state: State<Leader>,
  membership: Membership.Membership
): { readonly reason: ChangeRefusal; readonly detail: string } | undefined => {
  if (Membership.isSameSet(votersAfter(membership), votersAfter(Log.membership(state.log)))) return undefined
  const detail = healthProblem(state, membership)
  if (detail === undefined) return undefined
  // Return the retryable `Pending` if a member has not had time to respond to this leader yet.
  const isEarly = state.role.progress.some(({ acknowledged, heardAt }) =>
    acknowledged === 0 && state.now - heardAt < state.settings.electionTimeout
  )
  return isEarly
    ? { reason: "Pending", detail: `${detail}. Retry shortly` }
    : { reason: "Invalid", detail: `${detail}. \`ignoresHealth\` makes the change anyway` }
}
