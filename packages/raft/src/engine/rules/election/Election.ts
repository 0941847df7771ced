/**
 * Elections (§3.4, §3.6.1, §9.6).
 *
 * A follower that hears no leader first asks the others whether it could win (pre-vote). With a majority of answers it
 * moves to a new term and asks for votes. With a majority of votes it leads. A node whose log is empty would found a
 * cluster by winning, so it is more careful (`Bootstrap`).
 */
import * as Equal from "effect/Equal"
import * as Chance from "../../data/Chance.ts"
import type { Receive } from "../../data/Input.ts"
import * as Log from "../../data/Log.ts"
import type { NodeId } from "../../data/LogPosition.ts"
import * as LogPosition from "../../data/LogPosition.ts"
import * as Membership from "../../data/membership/Membership.ts"
import type { PreVoteReply, RequestPreVote, RequestVote, TimeoutNow, VoteReply } from "../../data/Message.ts"
import { flow, type Next, next, send, write } from "../../data/Next.ts"
import * as Progress from "../../data/Progress.ts"
import * as Quorum from "../../data/Quorum.ts"
import { type Candidate, isLeader, type Leader, type PreCandidate, type State } from "../../data/State.ts"
import * as Bootstrap from "../cluster/Bootstrap.ts"
import * as LogFormatUpgrade from "../cluster/LogFormatUpgrade.ts"
import * as Reconfiguration from "../membership/Reconfiguration.ts"
import * as LogRepair from "../replication/LogRepair.ts"
import * as Proposing from "../replication/Proposing.ts"
import * as Roles from "./Roles.ts"
import * as Successor from "./Successor.ts"

/** Whether a leader was heard within the last election timeout. Then candidates are ignored (§4.2.3, §6.4.1). */
export const hearsLeader = (state: State): boolean =>
  state.role._tag === "Leader" || state.now < state.heardLeaderAt + Roles.electionTimeoutOf(state)

/**
 * No leader was heard for too long. Stands for election if this node may and can lead; otherwise it waits on. A node
 * whose disk does not answer cannot lead.
 */
export const onTimer = (state: State): Next => {
  const { electionDeadline, id, isStalled, log, now } = state
  if (now < electionDeadline) return next(state)
  // The log has named a longer election timeout since the deadline was drawn. A sole voter has no leader to wait for.
  if (hearsLeader(state) && !Membership.isSoleVoter(Log.membership(log), id)) return next(Roles.awaitLeader(state))
  const waiting = Roles.awaitLeader({ ...state, leader: undefined })
  const stands = Roles.mayStand(waiting) && Membership.mayLead(Log.membershipOf(log, id), id) && !isStalled
    && !Bootstrap.belongsElsewhere(state)
  if (!stands || Successor.leavesItToOthers(state)) return next(waiting)
  if (Bootstrap.isFounding(state) && state.role._tag === "PreCandidate") return endPreVoteOfFounder(waiting)
  return startPreVote(waiting)
}

/**
 * Asks the others whether they would vote for this node. It agrees itself. If it was told that it is removed, it asks
 * the present members too: their leader then sends it the rest of the log.
 */
const startPreVote = (state: State): Next => {
  const [nonce, seed] = Chance.draw(state.seed)
  const asking: State<PreCandidate> = {
    ...state,
    seed,
    role: { _tag: "PreCandidate", round: nonce, granted: [state.id], refused: [] }
  }
  const last = Log.lastPosition(state.log)
  const members = Membership.others(Log.membership(state.log), state.id)
  const successors = state.successors?.members.map(({ id }) => id).filter((id) => !members.includes(id)) ?? []
  const questions = [...members, ...successors].map((id) =>
    send(asking, id, { _tag: "RequestPreVote", from: state.id, term: state.term, last, round: nonce })
  )
  const { now, settings: { heartbeatInterval } } = state
  const patient = Bootstrap.isFounding(state) ? { ...asking, electionDeadline: now + 2 * heartbeatInterval } : asking
  return flow(() => next(patient, ...questions), standIfElectable)(patient)
}

/**
 * A founder has waited long enough for those who do not answer. Refused by anyone, it waits for a leader and asks
 * again.
 */
const endPreVoteOfFounder = (state: State): Next =>
  isUnopposed(state) ? startElection(state, false) : next({ ...state, role: Roles.follower })

const isUnopposed = ({ log, role }: State): boolean =>
  role._tag === "PreCandidate" && role.refused.length === 0 && Quorum.isMajority(Log.membership(log), role.granted)

/** Whether every other member has agreed. */
const isUnanimous = ({ id, log, role }: State): boolean =>
  role._tag === "PreCandidate" &&
  Membership.others(Log.membership(log), id).every((each) => role.granted.includes(each))

/** Answers whether this node would vote for the candidate. The question changes nothing on this node (§9.6). */
export const onRequestPreVote = (state: State, message: RequestPreVote, receive: Receive): Next => {
  const granted = !hearsLeader(state) && message.term >= state.term && !Roles.isBarredFromElections(state)
    && LogPosition.isUpToDate(message.last, LogRepair.requiredOfCandidates(state))
    && Bootstrap.agreesToFound(state, message.last, receive)
  const membership = Reconfiguration.membershipFor(state, receive)
  const header = { _tag: "PreVoteReply", from: state.id, term: state.term, round: message.round } as const
  return next(
    isLeader(state) ? Reconfiguration.serveRemoved(state, receive) : state,
    send(state, message.from, { ...header, granted, ...(membership && { membership }) })
  )
}

export const onPreVoteReply = (state: State<PreCandidate>, message: PreVoteReply): Next => {
  const { membership } = message
  if (message.round !== state.role.round || state.role.granted.includes(message.from)) return next(state)
  if (!message.granted) {
    const isNews = membership !== undefined && !Equal.equals(membership, state.successors)
    return next(noteRefusal(isNews ? { ...state, successors: membership } : state, message.from))
  }
  return standIfElectable({ ...state, role: { ...state.role, granted: [...state.role.granted, message.from] } })
}

/** Remembers who refused, for `Explain` and for founders. */
const noteRefusal = <R extends PreCandidate | Candidate>(state: State<R>, from: NodeId): State => {
  const refused = [...state.role.refused.filter((each) => each.from !== from), { from, at: state.now }]
  return { ...state, role: { ...state.role, refused } }
}

/**
 * Stands for election once a majority agrees. A founder first waits for every answer: if a cluster exists already,
 * those who know of it refuse.
 */
const standIfElectable = (state: State): Next =>
  state.role._tag === "PreCandidate" && Quorum.isMajority(Log.membership(state.log), state.role.granted)
    && (!Bootstrap.isFounding(state) || isUnanimous(state))
    ? startElection(state, false)
    : next(state)

/** Stands for election: moves to a new term, votes for itself, and asks all others for their votes (§3.4). */
const startElection = (state: State, isTransfer: boolean): Next => {
  const candidate: State<Candidate> = {
    ...state,
    term: state.term + 1,
    votedFor: state.id,
    leader: undefined,
    role: { _tag: "Candidate", granted: [], refused: [] }
  }
  const [voted, written] = write(candidate, { hardState: true })
  const last = Log.lastPosition(state.log)
  const questions = Membership.others(Log.membership(state.log), state.id).map((id) =>
    send(voted, id, { _tag: "RequestVote", from: state.id, term: voted.term, last, isTransfer })
  )
  return next(voted, written, ...questions)
}

/**
 * The leader asks this node to succeed it (§3.10). The node stands without a pre-vote, which the others would refuse
 * while they hear the leader. A late request has no effect, because the term or the end of the log has changed. Nor has
 * one to a node that has work to do first: the old leader goes on. A node that waits for another release stands. It can
 * hand over to a better one, which leaders of earlier releases cannot find.
 */
export const onTimeoutNow = (state: State, { from, last }: TimeoutNow): Next =>
  Membership.isVoter(Log.membership(state.log), state.id) && Roles.mayStand(state)
    && Successor.obstacleOf(state) !== "Work" && LogPosition.equals(last, Log.lastPosition(state.log))
    ? startElection(Successor.noteReluctance(Roles.awaitLeader(state), from), true)
    : next(state)

/** A node votes once per term, for the first candidate whose log is at least as up to date as its own (§3.6.1). */
export const onRequestVote = (state: State, message: RequestVote, receive: Receive): Next => {
  const free = state.votedFor === undefined || state.votedFor === message.from
  // Another message may have brought the term before the candidate did.
  const isPromised = state.votedFor === undefined && !message.isTransfer && hearsLeader(state)
  const granted = free && !isPromised && state.leader === undefined && !Roles.isBarredFromElections(state)
    && LogPosition.isUpToDate(message.last, LogRepair.requiredOfCandidates(state))
    && Bootstrap.agreesToFound(state, message.last, receive)
  const reply = { _tag: "VoteReply", from: state.id, term: state.term, granted } as const
  if (!granted) return next(state, send(state, message.from, reply))
  if (state.votedFor === message.from) return next(state, send(state, message.from, reply))
  // The reply waits until the vote is durable, so that a crash cannot make this node vote twice. A node that votes for
  // another one no longer stands itself.
  const voter = Roles.awaitLeader({ ...state, role: Roles.follower, votedFor: message.from })
  const [voted, written] = write(voter, { hardState: true })
  return next(voted, written, send(voted, message.from, reply))
}

export const onVoteReply = (state: State<Candidate>, message: VoteReply): Next => {
  if (state.role.granted.includes(message.from)) return next(state)
  if (!message.granted) return next(noteRefusal(state, message.from))
  return next({ ...state, role: { ...state.role, granted: [...state.role.granted, message.from] } })
}

/** Counts the votes. The candidate's own vote counts once it is durable. */
export const countVotes = (state: State): Next | undefined => {
  if (state.role._tag !== "Candidate") return undefined
  const isDurable = state.durability.persisted >= state.durability.hardStateWrite
  const granted = isDurable ? [...state.role.granted, state.id] : state.role.granted
  return Quorum.isMajority(Log.membership(state.log), granted) ? openTerm(state) : undefined
}

/**
 * Opens the leader's term with an entry. Until that is committed, the leader does not know what is (§3.6.2, §6.4). The
 * first leader of a new cluster puts the membership into it, with the origin of the cluster, if all founders can read
 * that.
 */
const openTerm = (state: State): Next => {
  const membership = Bootstrap.isFounding(state) && LogFormatUpgrade.isGateDue(state)
    ? LogFormatUpgrade.gateOf(state)
    : undefined
  const [opened, written] = Proposing.addToLog(becomeLeader(state), { count: 1, ...(membership && { membership }) })
  return next(opened, written)
}

/** The state of a leader at the beginning of its term, before its first entry. */
export const becomeLeader = (state: State, membership = Log.membership(state.log)): State<Leader> => {
  const members = Membership.others(membership, state.id)
  return {
    ...state,
    leader: state.id,
    role: {
      _tag: "Leader",
      since: state.log.last + 1,
      progress: members.map((id) => Progress.begin(id, state.log.last, state.now)),
      sequence: 1,
      reads: [],
      rounds: [{ sequence: 1, at: state.now }],
      lease: { sequence: 1, index: 0 },
      change: undefined,
      wanted: undefined,
      heartbeatDeadline: state.now + state.settings.heartbeatInterval,
      newsDeadline: Number.POSITIVE_INFINITY
    }
  }
}
