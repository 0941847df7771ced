/**
 * When a majority is lost for good: a membership that nobody agreed to.
 *
 * Raft cannot go on without a majority, because the lost nodes may have committed entries that no survivor has. Only an
 * operator can know that they will not come back, and accept that such entries are lost. The operator's tool compares
 * the logs of all survivors (`plan`), shows what may be lost, and hands the plan to the survivor with the most complete
 * log. That node puts a membership in force in which it alone votes. The others learn from it, and vote again once they
 * have caught up.
 *
 * The same helps when a majority answers and cannot elect a leader (`canElect`), for instance because disks are
 * damaged. A damaged log is shorter, but right up to its end, so it counts like any other.
 *
 * If the nodes that were given up come back, they must neither be believed nor go on among themselves. The new
 * membership therefore begins a new epoch: a term that no earlier election can reach. A node that hears of such a term
 * without a log of that epoch takes part in no election (`Roles.isFenced`), also after a restart, because the term is
 * on its disk. A leader that hears a node of an earlier epoch without a place in the membership tells it the term
 * (`Admission`).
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

/** What one survivor knows. `plan` compares the summaries of all survivors. */
export interface Summary {
  readonly id: NodeId
  readonly term: Term
  /** The last entry on its disk. */
  readonly last: LogPosition.LogPosition
  /** What it knows to be committed. */
  readonly commit: Index
  readonly membership: Membership.Membership
  /**
   * The last entry that it had before its disk lost a part of the log. Such a node takes part in no election until a
   * leader has repaired its log. Nodes of earlier releases do not tell it.
   */
  readonly lost?: LogPosition.LogPosition
  /** A committed entry that it knows to lack. It votes only for nodes that have it. */
  readonly lacks?: LogPosition.LogPosition
}

/** The summary of a node as of now. Entries that are not on its disk yet do not count. */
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

/** Who is to lead, and what may be lost. Only `plan` makes one, so a plan proves that the survivors were compared. */
export interface Plan {
  readonly [isPlanned]: true
  /** The survivor that must carry out the plan. No other has a more complete log. */
  readonly leader: NodeId
  readonly survivors: ReadonlyArray<NodeId>
  /** The members that are removed. They must never come back. */
  readonly lost: ReadonlyArray<NodeId>
  /** The survivors whose disks have lost a part of the log. The leader sends them what it has of it. */
  readonly damaged?: ReadonlyArray<NodeId>
  readonly membership: Membership.Membership
  readonly term: Term
  /** The last entry of the leader's log. The plan is refused if the log has changed when it is carried out. */
  readonly last: LogPosition.LogPosition
  /** All entries up to this index are certainly committed, and are kept. */
  readonly committed: Index
  /**
   * How many entries follow after `committed` up to `last`. They may have been committed or not, and will be. So a
   * command whose caller got no answer, or `Unknown`, may take effect.
   */
  readonly undecided: number
  /**
   * Whether acknowledged commands may be lost: entries after `last` that only the lost members had. Their number is
   * unknown.
   */
  readonly mayLose: boolean
}

const isDamaged = ({ lacks, lost }: Summary): boolean => lost !== undefined || lacks !== undefined

/** Whether a log that ends at `last` holds all that this survivor has, had, or knows to be committed. */
const covers = (last: LogPosition.LogPosition, survivor: Summary): boolean =>
  [survivor.last, survivor.lost, survivor.lacks].every((each) =>
    each === undefined || LogPosition.isUpToDate(last, each)
  )

/** Whether it was given up by an earlier last resort, so that it takes part in no election (`Roles.isFenced`). */
const isFenced = ({ last, term }: Summary): boolean => LogPosition.epochOf(term) > LogPosition.epochOf(last.term)

/** Whether a survivor may lead: it stays a member, and has the payloads of its log. */
const mayLead = ({ id, membership }: Summary): boolean =>
  Membership.isMember(membership, id) && !Membership.isWitness(membership, id)

/**
 * Of those whose logs hold most, one that may lead, if possible with a sound disk. With the least id, so that the order
 * of the list does not matter.
 */
const leaderAmong = (summaries: ReadonlyArray<Summary>): Summary | undefined => {
  const most = summaries.filter((each) => summaries.every(({ last }) => LogPosition.isUpToDate(each.last, last)))
  const able = most.filter(mayLead)
  const sound = able.filter((each) => !isDamaged(each))
  return [sound, able, most].find((group) => group.length > 0)?.reduce((first, each) =>
    each.id < first.id ? each : first
  )
}

/** Whether the survivors can elect one of them without an operator, by the rules of `Roles.mayStand` and `Election`. */
const canElect = (membership: Membership.Membership, survivors: ReadonlyArray<Summary>): boolean => {
  const voters = survivors.filter((each) => each.lost === undefined && !isFenced(each))
  const mayStand = ({ id, lacks }: Summary) =>
    lacks === undefined && Membership.isVoter(membership, id) && !Membership.isWitness(membership, id) &&
    Membership.mayLead(membership, id)
  return voters.filter(mayStand).some((candidate) =>
    Quorum.isMajority(membership, voters.filter((each) => covers(candidate.last, each)).map(({ id }) => id))
  )
}

/** The plan that follows from the summaries of all survivors, or why there is none. */
export const plan = (summaries: ReadonlyArray<Summary>): Plan | string => {
  const best = leaderAmong(summaries)
  if (best === undefined) return "no survivors are named"
  const { last, membership } = best
  const survivors = summaries.map(({ id }) => id).sort()
  if (new Set(survivors).size !== survivors.length) return "a survivor is named twice"
  const stranger = survivors.find((id) => Membership.find(membership, id) === undefined)
  if (stranger !== undefined) return `${stranger} is not a member`
  if (!Membership.isMember(membership, best.id)) return `${best.id} has most of the log, but is being removed`
  if (Membership.isWitness(membership, best.id)) {
    return `${best.id} has most of the log, but is a witness and has no commands`
  }
  if (canElect(membership, summaries)) {
    return "a majority of the voters is left. It can elect a leader and change the membership"
  }
  const lost = Membership.reachable(membership).map(({ id }) => id).filter((id) => !survivors.includes(id))
  // What a damaged disk had, and the leader has not, is lost as if that node were.
  const incomplete = summaries.filter((each) => !covers(last, each)).map(({ id }) => id)
  const committed = summaries.reduce((most, { commit }) => Math.max(most, commit), 0)
  const term = summaries.reduce((most, each) => Math.max(most, each.term), 0)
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
    mayLose: isFenced(best) || Quorum.isMajority(membership, [...lost, ...incomplete])
  }
  // The only place that makes a plan.
  return facts as Plan
}

/**
 * Whether a plan has been carried out before: the log goes on after its last entry with the membership that it forced.
 */
const isCarriedOut = ({ commit, log }: State, { last, term }: ForceMembership): boolean =>
  last.index < commit && Log.holds(log, last) && Log.termAt(log, last.index + 1) === term

/** Carries out a plan: this node leads at once, in the first term of the new epoch. A repeated request succeeds. */
export const onForceMembership = (state: State, input: ForceMembership): Next => {
  const { last, membership, request, term } = input
  if (isCarriedOut(state, input)) return next(state, { _tag: "ChangeDone", request, index: last.index + 1 })
  const fault = faultOf(state, input)
  if (fault !== undefined) {
    return next(state, { _tag: "ChangeRefused", request, reason: "Invalid", detail: fault })
  }
  const change = {
    request,
    change: { _tag: "Replace", members: membership.members, voters: membership.voters }
  } as const
  // It is the only voter, so it needs no election. Term, vote and membership are one write.
  const leader = Election.becomeLeader({ ...state, term, votedFor: state.id }, membership)
  const leading = { ...leader, role: { ...leader.role, change } }
  const [forced, written] = Proposing.addToLog(leading, { count: 1, membership, hardState: true })
  return next(forced, written)
}

const faultOf = (state: State, { last, membership, term }: ForceMembership): string | undefined => {
  if (!LogPosition.equals(last, Log.lastPosition(state.log))) return "the log has changed since the plan was made"
  if (LogPosition.epochOf(term) <= LogPosition.epochOf(state.term)) {
    return "the plan was made before the latest forced membership"
  }
  if (!Membership.isSoleVoter(membership, state.id)) return "the plan is for another node"
  // The plan may be based on too few summaries: nodes that seem lost may follow a leader, perhaps this node.
  return Election.hearsLeader(state)
    ? "a leader was heard within the last election timeout, or this node leads or has only started"
    : undefined
}
