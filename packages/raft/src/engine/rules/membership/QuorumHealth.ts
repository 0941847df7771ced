/**
 * Whether the members that would vote after a change could go on at once.
 *
 * A leader knows which members answer. It refuses a change after which the living voters would have no majority: nobody
 * could be elected any more, nor take the change back.
 */
import * as Log from "../../data/Log.ts"
import type { NodeId } from "../../data/LogPosition.ts"
import * as Membership from "../../data/membership/Membership.ts"
import type { ChangeRefusal } from "../../data/Output.ts"
import * as Progress from "../../data/Progress.ts"
import type { Leader, State } from "../../data/State.ts"

/** The members that vote once a change is complete, except for single learners that have yet to catch up. */
const votersAfter = ({ replacement, voters }: Membership.Membership): ReadonlyArray<NodeId> =>
  replacement?.voters ?? voters

/** Whether a voter has answered this leader lately. Learners count, because they must catch up before they vote. */
const isAlive = ({ id, log, now, role, settings }: State<Leader>, voter: NodeId): boolean => {
  if (voter === id || !Membership.isVoter(Log.membership(log), voter)) return true
  const progress = Progress.find(role.progress, voter)
  return progress !== undefined && Progress.isAnswering(progress, now, settings.electionTimeout)
}

/** Why the voters of `membership` could not go on now; undefined if they could. */
export const lackOfHealth = (state: State<Leader>, membership: Membership.Membership): string | undefined => {
  const voters = votersAfter(membership)
  const living = voters.filter((voter) => isAlive(state, voter))
  const silent = voters.filter((voter) => !living.includes(voter)).join(", ")
  const change = `the voters would be ${voters.join(", ")}`
  if (2 * living.length <= voters.length) return `${change}. Without an answer from ${silent} they have no majority`
  return living.some((voter) => Membership.mayLead(membership, voter))
    ? undefined
    : `${change}. Without an answer from ${silent} none of them can lead`
}

/** Why a change from the membership in force is refused for its effect on the voters; undefined if it is not. */
export const objectionTo = (
  state: State<Leader>,
  membership: Membership.Membership
): { readonly reason: ChangeRefusal; readonly detail: string } | undefined => {
  if (Membership.isSameSet(votersAfter(membership), votersAfter(Log.membership(state.log)))) return undefined
  const detail = lackOfHealth(state, membership)
  if (detail === undefined) return undefined
  // At the beginning of a term, some members have not had the time to answer.
  const isEarly = state.role.progress.some(({ acknowledged, heardAt }) =>
    acknowledged === 0 && state.now - heardAt < state.settings.electionTimeout
  )
  return isEarly
    ? { reason: "Pending", detail: `${detail}. Ask again soon` }
    : { reason: "Invalid", detail: `${detail}. \`ignoresHealth\` makes the change all the same` }
}
