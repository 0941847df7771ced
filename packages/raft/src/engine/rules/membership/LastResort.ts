/**
 * Disaster recovery: forced reconfiguration after permanent quorum loss.
 *
 * Raft cannot continue without a quorum, because the lost nodes may have committed entries that no survivor has. Only
 * an operator can confirm that those nodes will not return, and accept the loss of the entries. The operator's tool
 * compares the survivors' logs (`plan`), shows what may be lost, and sends the plan to the survivor with the most
 * up-to-date log. That node becomes the sole voter. The other survivors catch up from it and then vote again.
 *
 * Disaster recovery also applies when a quorum is reachable but cannot elect a leader (`canElect`), for example after
 * disk corruption. A corrupted log is shorter but valid up to its end, so it is compared like any other.
 *
 * If removed nodes return, they must not be trusted, and they must not continue as a separate cluster. The forced
 * membership therefore starts a new epoch: a term that no earlier election can reach. A node that sees the new term
 * stays out of elections until it has an entry from the new epoch (`Roles.isFenced`). The term is persisted, so a
 * restart does not lift the fence. If a non-member from an earlier epoch contacts the leader, the leader replies with
 * its term (`MessageFilter`).
 */
import type { ForceMembership } from "../../data/Input.ts"
import * as Log from "../../data/Log.ts"
import type { Index, NodeId, Term } from "../../data/LogPosition.ts"
import * as LogPosition from "../../data/LogPosition.ts"
import * as Membership from "../../data/membership/Membership.ts"
import * as MembershipChange from "../../data/membership/MembershipChange.ts"
import { type Next, next } from "../../data/Next.ts"
import * as Quorum from "../../data/Quorum.ts"
import type { State } from "../../data/State.ts"
import * as Election from "../election/Election.ts"
import * as Proposing from "../replication/Proposing.ts"

/** A summary of one survivor's log. `plan` compares the summaries of all survivors. */
export interface Summary {
  readonly id: NodeId
  readonly term: Term
  /** The survivor's last durable entry. */
  readonly last: LogPosition.LogPosition
  readonly commit: Index
  readonly membership: Membership.Membership
  /**
   * Where the survivor's log ended before its disk lost part of it. The survivor stays out of elections until a leader
   * has repaired its log.
   */
  readonly lost?: LogPosition.LogPosition
  /** A committed entry that the survivor is known to lack. The survivor votes only for nodes that have it. */
  readonly lacks?: LogPosition.LogPosition
}

/** Summarizes a node's current state, excluding entries that are not yet durable. */
export const summarize = ({ commit, durability, id, lacks, log, lost, term }: State): Summary => {
  const index = Math.min(durability.durable, log.last)
  const known = Log.termAt(log, index)
  return {
    id,
    term,
    last: { index, term: typeof known === "number" ? known : log.boundary.term },
    commit,
    membership: Log.membershipAt(log, index),
    ...(lost !== undefined && { lost }),
    ...(lacks !== undefined && { lacks })
  }
}

declare const isPlanned: unique symbol

/**
 * A recovery plan: the new leader and what may be lost. Only `plan` can create this type, which proves that the
 * survivors were compared.
 */
export interface Plan {
  readonly [isPlanned]: true
  /** The survivor that must apply the plan. No other survivor has a more up-to-date log. */
  readonly leader: NodeId
  readonly survivors: ReadonlyArray<NodeId>
  /** The members removed by force. They must never rejoin. */
  readonly lost: ReadonlyArray<NodeId>
  /** The survivors whose disks lost part of the log. The leader repairs them from its own log. */
  readonly damaged?: ReadonlyArray<NodeId>
  readonly membership: Membership.Membership
  readonly term: Term
  /** The leader's last entry. The plan is rejected if the log has changed since. */
  readonly last: LogPosition.LogPosition
  /** All entries up to this index are known to be committed and are kept. */
  readonly committed: Index
  /**
   * The number of entries after `committed` up to `last`. Their outcome is unknown, and the plan commits them. A
   * command that got no response, or `Unknown`, may therefore take effect.
   */
  readonly undecided: number
  /**
   * Whether acknowledged commands may be lost. The lost members may have committed entries after `last`, and the
   * survivors cannot determine how many.
   */
  readonly mayLose: boolean
}

const isDamaged = ({ lacks, lost }: Summary): boolean => lost !== undefined || lacks !== undefined

/** Whether a log that ends at `last` is as up to date as the survivor's, counting entries that the survivor lost. */
const covers = (last: LogPosition.LogPosition, survivor: Summary): boolean =>
  [survivor.last, survivor.lost, survivor.lacks].every((each) =>
    each === undefined || LogPosition.isUpToDate(last, each)
  )

/** Whether an earlier forced reconfiguration fenced this survivor out of elections (`Roles.isFenced`). */
const isFenced = ({ last, term }: Summary): boolean => LogPosition.epochOf(term) > LogPosition.epochOf(last.term)

/** Whether a survivor can be the leader: it is still a member and is not a witness. */
const mayLead = ({ id, membership }: Summary): boolean =>
  Membership.isMember(membership, id) && !Membership.isWitness(membership, id)

/**
 * Picks the leader among the most up-to-date survivors, preferring one that can lead and has an intact disk. The lowest
 * ID breaks ties, so the result is independent of list order.
 */
const leaderAmong = (summaries: ReadonlyArray<Summary>): Summary | undefined => {
  const highest = summaries.filter((each) => summaries.every(({ last }) => LogPosition.isUpToDate(each.last, last)))
  const eligible = highest.filter(mayLead)
  const intact = eligible.filter((each) => !isDamaged(each))
  return [intact, eligible, highest].find((group) => group.length > 0)?.reduce((first, each) =>
    each.id < first.id ? each : first
  )
}

/** Whether the survivors can elect a leader without an operator, under the rules of `Roles` and `Election`. */
const canElect = (membership: Membership.Membership, survivors: ReadonlyArray<Summary>): boolean => {
  const voters = survivors.filter((each) => each.lost === undefined && !isFenced(each))
  const mayStartElection = ({ id, lacks }: Summary) =>
    lacks === undefined && Membership.isVoter(membership, id) && !Membership.isWitness(membership, id) &&
    Membership.mayLead(membership, id)
  return voters.filter(mayStartElection).some((candidate) =>
    Quorum.isMajority(membership, voters.filter((each) => covers(candidate.last, each)).map(({ id }) => id))
  )
}

/** Creates a recovery plan from the summaries of all survivors, or returns the reason why there is none. */
export const plan = (summaries: ReadonlyArray<Summary>): Plan | string => {
  const best = leaderAmong(summaries)
  if (best === undefined) return "no survivors were given"
  const { last, membership } = best
  const survivors = summaries.map(({ id }) => id).sort()
  if (new Set(survivors).size !== survivors.length) return "a survivor is listed twice"
  const nonMember = survivors.find((id) => Membership.find(membership, id) === undefined)
  if (nonMember !== undefined) return `${nonMember} is not a member`
  if (!Membership.isMember(membership, best.id)) return `${best.id} has the most up-to-date log but is being removed`
  if (Membership.isWitness(membership, best.id)) {
    return `${best.id} has the most up-to-date log but is a witness and has no commands`
  }
  if (canElect(membership, summaries)) {
    return "a quorum of voters remains. It can elect a leader and change the membership"
  }
  const lost = Membership.reachable(membership).map(({ id }) => id).filter((id) => !survivors.includes(id))
  // A corrupted survivor counts as lost if it once had entries that the new leader lacks.
  const incomplete = summaries.filter((each) => !covers(last, each)).map(({ id }) => id)
  const isLossCertain = summaries.some(({ lacks }) => lacks !== undefined && !LogPosition.isUpToDate(last, lacks))
  const committed = summaries.reduce((highest, { commit }) => Math.max(highest, commit), 0)
  const term = summaries.reduce((highest, each) => Math.max(highest, each.term, each.lacks?.term ?? 0), 0)
  const facts: Omit<Plan, typeof isPlanned> = {
    leader: best.id,
    survivors,
    lost,
    damaged: summaries.filter(isDamaged).map(({ id }) => id).sort(),
    membership: MembershipChange.forced(membership, best.id, survivors),
    term: LogPosition.nextEpoch(term),
    last,
    committed: Math.min(committed, last.index),
    undecided: Math.max(0, last.index - committed),
    mayLose: isLossCertain || isFenced(best) || Quorum.isMajority(membership, [...lost, ...incomplete])
  }
  // The cast adds the `isPlanned` brand. No other code creates a `Plan`.
  return facts as Plan
}

/** Whether the plan was already applied: its forced membership directly follows its last entry in the log. */
const isAlreadyApplied = ({ commit, log }: State, { last, term }: ForceMembership): boolean =>
  last.index < commit && Log.holds(log, last) && Log.termAt(log, last.index + 1) === term

/** Applies a plan: this node immediately becomes leader in the first term of the new epoch. Idempotent. */
export const onForceMembership = (state: State, input: ForceMembership): Next => {
  const { last, membership, request, term } = input
  if (isAlreadyApplied(state, input)) return next(state, { _tag: "ChangeDone", request, index: last.index + 1 })
  const error = validatePlan(state, input)
  if (error !== undefined) {
    return next(state, { _tag: "ChangeRefused", request, reason: "Invalid", detail: error })
  }
  const change = {
    request,
    change: { _tag: "Replace", members: membership.members, voters: membership.voters }
  } as const
  // A sole voter needs no election. The term, vote and membership are persisted in one write.
  const leader = Election.becomeLeader({ ...state, term, votedFor: state.id }, membership)
  const leading = { ...leader, role: { ...leader.role, change } }
  const [forced, written] = Proposing.addToLog(leading, { count: 1, membership, hardState: true })
  return next(forced, written)
}

const validatePlan = (state: State, { last, membership, term }: ForceMembership): string | undefined => {
  if (!LogPosition.equals(last, Log.lastPosition(state.log))) return "the log has changed since the plan was made"
  if (LogPosition.epochOf(term) <= LogPosition.epochOf(state.term)) {
    return "the plan predates the latest forced membership"
  }
  if (!Membership.isSoleVoter(membership, state.id)) return "the plan is for a different node"
  // Reject the plan while a leader is active, because the operator may have overlooked live nodes.
  return Election.hasActiveLeader(state)
    ? "a leader was active within the last election timeout, or this node is the leader or has just started"
    : undefined
}
