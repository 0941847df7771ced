/**
 * Diagnostics: why a cluster has no leader, or why an entry is not committed.
 *
 * An explanation reflects one node's view. Query the leader about an uncommitted entry, and a leaderless node about a
 * missing leader. All times are milliseconds before now.
 */
import * as FollowerStatus from "./data/FollowerStatus.ts"
import * as Log from "./data/Log.ts"
import type { Index, LogPosition, NodeId } from "./data/LogPosition.ts"
import * as Membership from "./data/membership/Membership.ts"
import * as Progress from "./data/Progress.ts"
import { isLeader, type Leader, type State } from "./data/State.ts"
import * as Describe from "./Describe.ts"
import * as Bootstrap from "./rules/cluster/Bootstrap.ts"
import * as LogFormatUpgrade from "./rules/cluster/LogFormatUpgrade.ts"
import * as MessageFilter from "./rules/cluster/MessageFilter.ts"
import * as PeerHandshake from "./rules/cluster/PeerHandshake.ts"
import * as Heartbeat from "./rules/election/Heartbeat.ts"
import * as PreVoteVeto from "./rules/election/PreVoteVeto.ts"
import * as Roles from "./rules/election/Roles.ts"
import * as Successor from "./rules/election/Successor.ts"
import * as Reconfiguration from "./rules/membership/Reconfiguration.ts"
import * as LogRepair from "./rules/replication/LogRepair.ts"
import * as SuccessorsFirst from "./rules/replication/SuccessorsFirst.ts"

/** The leader's view of another member. */
export interface MemberView {
  readonly id: NodeId
  readonly isVoter: boolean
  /** The member's last durable entry that matches the leader's log. */
  readonly match: Index
  /** The member's lag in entries. A lower bound until the leader has found the member's match index. */
  readonly behind: number
  readonly mode: Progress.Progress["mode"]
  /** The time since the member's last response. */
  readonly heardAgo: number
  /** Whether the member has the whole log or has recently stored entries. */
  readonly isAdvancing: boolean
  /** The last entry that the member rejected, and how long ago. The leader repairs the member's log from there. */
  readonly refused: { readonly index: Index; readonly ago: number } | undefined
  /** Snapshot transfer progress in bytes, or `undefined` while the leader sends entries. */
  readonly snapshot: { readonly stored: number; readonly size: number } | undefined
  /**
   * Whether the leader withholds `snapshot`, because the leader's state may have diverged. Absent without a transfer,
   * and if the explanation comes from the engine alone.
   */
  readonly isSnapshotWithheld?: boolean
}

/** The key indexes of a node's log. */
export interface LogView {
  /** The last entry included in the latest snapshot, or 0 if there is none. */
  readonly snapshot: Index
  /** The first entry that has not been compacted. */
  readonly first: Index
  readonly commit: Index
  readonly last: Index
}

/** One node's diagnosis, as returned by `explain`. */
export interface Explanation {
  /** The node's state as one line. */
  readonly state: string
  readonly log: LogView
  /** Human-readable reasons, most important first. */
  readonly reasons: ReadonlyArray<string>
  /**
   * Why the node has stopped applying entries or is quarantined; otherwise null. The same string is also in `reasons`.
   * Absent if the explanation comes from the engine alone.
   */
  readonly blocked?: string | null
  /**
   * Whether `Raft.ready` waits until the node has checked its state, for example after a restart with an edited
   * handler. Reads wait too, except during the probation of a new SQLite version. Absent if the explanation comes from
   * the engine alone.
   */
  readonly holdsReads?: boolean
  /** For whom a node with edited handlers waits before it serves, if it does. `reasons` includes it. */
  readonly waiting?: string
  /** The progress of a node that receives a snapshot, or the log up to its own addition. `reasons` includes it. */
  readonly catchUp?: string
  /** The other members. Empty unless this node is the leader. */
  readonly members: ReadonlyArray<MemberView>
}

const ago = (state: State, at: number): number => Math.round(state.now - at)

/** A response alone does not prove progress, because a member with a stalled disk still responds to heartbeats. */
const isAdvancing = (
  { log, now, settings }: State,
  { advancedAt = now, match, readiness }: Progress.Progress
): boolean =>
  match >= log.last || (now - advancedAt < settings.electionTimeout && FollowerStatus.obstacleOf(readiness) !== "Work")

const viewOf = (state: State<Leader>, progress: Progress.Progress): MemberView => ({
  id: progress.id,
  isVoter: Membership.isVoter(Log.membership(state.log), progress.id),
  match: progress.match,
  behind: Progress.lag(progress, state.log.last),
  mode: progress.mode,
  heardAgo: ago(state, progress.heardAt),
  isAdvancing: isAdvancing(state, progress),
  refused: progress.refused && { index: progress.refused.index, ago: ago(state, progress.refused.at) },
  snapshot: progress.sending && { stored: progress.sending.stored, size: state.snapshot.size }
})

const underRepair = ({ id, log }: State, lost: LogPosition): string => {
  const before = Describe.position(lost)
  const after = Describe.position(Log.lastPosition(log))
  return `the disk of ${id} has lost part of its log, which ended at ${before} and now ends at ${after}. ` +
    `${id} does not vote or start elections until a leader has repaired the log. ` +
    "If no leader can be elected, run `effect-raft doctor` on its data directory"
}

/** Why this node cannot bootstrap, and which peers it rejects. Each reason includes the fix. */
const identityProblems = (state: State): ReadonlyArray<string> => {
  const { id, identity, leader } = state
  const cluster = identity?.met === undefined
    ? "A cluster already exists"
    : `${identity.met.id} already belongs to a cluster`
  const notAdded = Bootstrap.belongsElsewhere(state) && leader === undefined
    ? [
      `${cluster}, and the log of ${id} is empty. If ${id} is a new member, no leader has reached it yet. ` +
      `Otherwise add it: \`addVoter({ id: "${id}", … })\`. If ${id} has lost its disk, remove it first, then add it ` +
      "under a new id."
    ]
    : []
  return [...notAdded, ...PeerHandshake.currentRejections(state)]
}

/** Why the leader has not upgraded the log format yet. */
const formatUpgradeBlockers = (state: State<Leader>): ReadonlyArray<string> => {
  const { identity, log } = state
  const needsNoUpgrade = identity === undefined || identity.drawn === 0 || Log.membership(log).format !== undefined
  const old = needsNoUpgrade ? [] : LogFormatUpgrade.cannotReadFormat(state)
  return old.length === 0
    ? []
    : [`the log keeps the old format until ${old.join(", ")} can read the new one`]
}

/** This node's removal, if a peer has reported it. */
const removal = ({ id, successors }: State): ReadonlyArray<string> =>
  successors === undefined
    ? []
    : [`${id} was removed from the cluster. It requests the log from the members ${Describe.members(successors)}`]

/** Why this node's membership excludes it. A new node also has such a membership while it catches up. */
const asNonMember = (state: State): string => {
  const { id, log } = state
  const members = `As of entry ${Log.membershipIndex(log)}, the members are ${Describe.members(Log.membership(log))}`
  return Reconfiguration.isRemoved(state) && Reconfiguration.wasRemoved(log, id)
    ? `${id} was removed from the cluster. ${members}`
    : `${id} is not a voter or a learner: it was removed, or has not yet received the entry that adds it. ${members}`
}

/** An added node finds itself in its membership only once it has received the snapshot, or the entry that adds it. */
const catchUpOf = ({ commit, heardLeaderAt, id, leader, log, now, receiving, settings }: State): string | undefined => {
  if (receiving !== undefined && receiving.snapshot.index > commit) {
    const { received, snapshot: { size } } = receiving
    const percent = Math.floor(100 * received / Math.max(1, size))
    return `${id} has received ${received} of ${size} bytes (${percent}%) of the leader's snapshot`
  }
  const isContacted = leader !== undefined && now - heardLeaderAt < settings.electionTimeout
  const isNew = !Membership.isMember(Log.membership(log), id) && !Reconfiguration.wasRemoved(log, id)
  return isContacted && isNew ? `${id} is receiving the log from ${leader}, and has ${log.last} entries` : undefined
}

/** Why a restarted node starts no election, even with a quorum of pre-votes. */
const vetoes = (state: State): ReadonlyArray<string> =>
  (PreVoteVeto.defersAfterRestart(state) ? PreVoteVeto.opponents(state) : []).map((other) =>
    `${state.id} has restarted, and lets ${other} start an election first, because ${other} may have a longer log`
  )

/** Why this node has no leader. */
const withoutLeader = (state: State): ReadonlyArray<string> => {
  const { electionDeadline, id, log, now, role } = state
  const membership = Log.membership(log)
  if (Bootstrap.belongsElsewhere(state)) return []
  const wait = `${id}'s election timeout expires in ${Math.max(0, Math.round(electionDeadline - now))} ms`
  if (membership.members.length === 0) return [`${id} does not belong to a cluster yet and is waiting to be added`]
  if (Roles.isFenced(state)) {
    return [
      `an operator forced a membership while ${id} was offline. If no leader of that membership contacts ${id}, then ` +
      `${id} is no longer a member. Replace it with a node that has a new id and an empty disk`
    ]
  }
  if (!Membership.isMember(membership, id) && !Roles.mayStartElection(state)) return [asNonMember(state)]
  if (state.lost !== undefined) return [underRepair(state, state.lost), wait]
  if (Membership.isWitness(membership, id)) return [`${id} is a witness, so it does not start elections`, wait]
  if (!Membership.mayLead(membership, id)) return [`${id} has priority 0, so it does not start elections`, wait]
  if (state.lacks !== undefined) {
    const entry = Describe.position(state.lacks)
    return [
      `${id} is missing committed entry ${entry}. Until it has this entry, it does not start elections and votes ` +
      "only for nodes that have it. If all voters run and none is elected, run `effect-raft doctor` on each of them",
      wait
    ]
  }
  if (!Roles.mayStartElection(state)) return [`${id} is not a voter, so it does not start elections`, wait]
  if (state.isStalled) return [`the disk of ${id} is not responding, so ${id} does not start elections`]
  if (Successor.defersElection(state)) {
    const why = state.isBlocked === true
      ? blockedReason
      : "it is still applying its log"
    return [`${id} lets other nodes start an election first, because ${why}`, wait]
  }
  if (role._tag !== "PreCandidate" && role._tag !== "Candidate") {
    return [`${id} has no known leader in term ${state.term}`, wait]
  }
  const phase = role._tag === "Candidate" ? "is a candidate" : "is in pre-vote"
  const denials = role.refused.map(({ at, from }) => `${from} denied its vote ${ago(state, at)} ms ago`)
  const needsAll = role._tag === "PreCandidate" && Bootstrap.needsAllMembers(state)
  const silent = Membership.others(membership, id).filter((other) =>
    (needsAll || Membership.isVoter(membership, other)) && !role.granted.includes(other)
    && !role.refused.some((each) => each.from === other)
  )
  if (needsAll) {
    const awaited = silent.length === 0 ? "" : `, and waits for ${silent.join(", ")}`
    return [`${id} creates a cluster only once every initial member agrees${awaited}`, ...denials]
  }
  // A candidate's `granted` holds only the votes of others. Its own vote must be durable first.
  const isOwnVoteDurable = state.durability.persisted >= state.durability.hardStateWrite
  const votes = role._tag === "Candidate" && isOwnVoteDurable ? [id, ...role.granted] : role.granted
  return [
    ...removal(state),
    `${id} ${phase} in term ${state.term}. It needs a quorum of ${Describe.members(membership)}`,
    `votes so far: ${votes.length === 0 ? "none" : votes.join(", ")}`,
    ...denials,
    ...vetoes(state),
    ...silent.map((other) => `${other} has not responded`)
  ]
}

/** The followers for which a member that cannot lead waits. */
const heldBack = (state: State<Leader>, id: NodeId, index: Index): ReadonlyArray<string> => {
  const awaited = SuccessorsFirst.mustWait(state, id) ? SuccessorsFirst.awaitedFor(state, index) : []
  const names = awaited.map((each) => each.id).join(", ")
  return awaited.length === 0 ? [] : [`${id} cannot lead, so it receives entry ${index} only after ${names}`]
}

/** Why the leader has not committed `index`. */
const uncommitted = (state: State<Leader>, index: Index): ReadonlyArray<string> => {
  const { commit, durability, log, role } = state
  if (index <= commit) return [`entry ${index} is committed`]
  if (index > log.last) return [`there is no entry ${index}: the log ends at ${log.last}`]
  const membership = Log.membership(log)
  const lacking = role.progress.filter(({ id, match }) => Membership.isVoter(membership, id) && match < index)
  return [
    `entry ${index} is not yet durable on a quorum of ${Describe.members(membership)}`,
    ...(durability.durable < index ? [`entry ${index} is not yet durable on ${state.id}`] : []),
    ...lacking.map((member) =>
      member.acknowledged === 0
        ? `${member.id} has not responded since ${state.id} became leader`
        : `${member.id} has entries up to ${member.match} and last responded ${ago(state, member.heardAt)} ms ago`
    ),
    ...lacking.flatMap(({ id }) => heldBack(state, id, index)),
    ...(index < role.since
      ? [`entry ${index} is from an earlier term, so it commits together with entry ${role.since}`]
      : [])
  ]
}

/** Why a state machine is blocked. It needs a rebuild if its state has diverged or is corrupted. */
const blockedReason = "its state machine needs a different application version or a rebuild"

/** The reason for an automatic leadership transfer, as a clause to follow "because". */
export const whyHandsOver = ({ isBlocked, isStalled }: State): string => {
  if (isStalled) return "its disk is not responding"
  return isBlocked === true ? blockedReason : "it is still applying its log"
}

/**
 * Whether the uncommitted entries are ordinary traffic: an entry of this term is committed, and every voter responds
 * and stores entries.
 */
const isReplicating = (state: State<Leader>): boolean => {
  const { commit, isStalled, log, now, role, settings } = state
  return commit < log.last && commit >= role.since && !isStalled &&
    role.progress.every((member) =>
      !Membership.isVoter(Log.membership(log), member.id) ||
      (Progress.isAnswering(member, now, settings.electionTimeout / 2) && isAdvancing(state, member))
    )
}

const diskStall = ({ id, isStalled }: State): ReadonlyArray<string> =>
  isStalled ? [`the disk of ${id} is not responding`] : []

const inFlight = ({ commit, log }: State): string =>
  `entry ${commit} is committed, and the entries up to ${log.last} are in flight`

const asLeader = (state: State<Leader>, index: Index | undefined): ReadonlyArray<string> => {
  const left = Math.round(Heartbeat.quorumDeadline(state) - state.now)
  const { transfer } = state
  return [
    `${state.id} is the leader of term ${state.term}`,
    ...(index === undefined && isReplicating(state)
      ? [`${inFlight(state)}. All voters respond`]
      : uncommitted(state, index ?? state.log.last)),
    ...(left < state.settings.electionTimeout / 2
      ? [`${state.id} has no recent response from a quorum. Without one, it steps down in ${Math.max(0, left)} ms`]
      : []),
    ...(transfer === undefined ? [] : [`${state.id} is transferring leadership to ${transfer.to}`]),
    ...diskStall(state)
  ]
}

/**
 * Peers that are ignored because their disk ID differs from the membership's. Omits peers that have since been removed
 * or whose new disk has been accepted.
 */
const diskMismatches = (state: State): ReadonlyArray<string> =>
  state.strangers.filter(({ id, incarnation }) => MessageFilter.hasOtherDisk(state, id, incarnation)).map((
    { at, id, incarnation }
  ) =>
    `${id} connected with a different disk (${incarnation}) ${ago(state, at)} ms ago and is ignored. ` +
    `The new disk lacks its votes and acknowledged entries. Remove ${id} and add the node under a new id`
  )

/** Members that store the log but have reported that they cannot serve requests. */
const blockedMembers = ({ role }: State<Leader>): ReadonlyArray<string> =>
  role.progress.filter(({ readiness }) => FollowerStatus.obstacleOf(readiness) === "Release").map(({ id, readiness }) =>
    `${id} is blocked after entry ${FollowerStatus.appliedOf(readiness)}, because it needs a ` +
    `different application version or a rebuild of its state, or is quarantined. Query ${id} for the cause`
  )

const losses = (state: State): ReadonlyArray<string> =>
  LogRepair.lossesOfMembers(state).map(({ at, id, index }) => {
    const when = `${ago(state, at)} ms ago`
    return `${id} acknowledged entries up to ${index} but was missing some of them ${when}. Check the disk of ${id}`
  })

/**
 * Explains which node is the leader or why there is none, and why the entry at `index` is not committed. `index`
 * defaults to the last entry. While replication is healthy, that entry is just reported as in flight.
 */
export const explain = (state: State, index?: Index): Explanation => {
  const { commit, log, snapshot } = state
  const known = {
    state: Describe.state(state),
    log: { snapshot: snapshot.index, first: log.boundary.index + 1, commit, last: log.last }
  }
  if (isLeader(state)) {
    return {
      ...known,
      reasons: [
        ...asLeader(state, index),
        ...blockedMembers(state),
        ...losses(state),
        ...diskMismatches(state),
        ...identityProblems(state),
        ...formatUpgradeBlockers(state)
      ],
      members: state.role.progress.map((each) => viewOf(state, each))
    }
  }
  const catchUp = catchUpOf(state)
  const asFollower = (reasons: ReadonlyArray<string>): Explanation =>
    catchUp === undefined
      ? { ...known, reasons, members: [] }
      : { ...known, reasons: [...reasons, catchUp], catchUp, members: [] }
  if (state.leader === undefined) {
    return asFollower([...identityProblems(state), ...withoutLeader(state), ...diskMismatches(state)])
  }
  const leaderStatus = `${state.leader} is the leader of term ${state.term}, last seen ${
    ago(state, state.heardLeaderAt)
  } ms ago`
  const commitStatus = (index ?? log.last) <= commit
    ? `entry ${index ?? log.last} is committed`
    : index === undefined
    ? `as far as ${state.id} knows, ${inFlight(state)}. If they do not commit, query the leader, ${state.leader}`
    : `entry ${index} is not known to be committed on ${state.id}. Query the leader, ${state.leader}`
  const repair = state.lost === undefined ? [] : [underRepair(state, state.lost)]
  return asFollower([
    leaderStatus,
    ...diskStall(state),
    commitStatus,
    ...repair,
    ...diskMismatches(state),
    ...identityProblems(state)
  ])
}
