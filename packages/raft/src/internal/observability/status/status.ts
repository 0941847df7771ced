/** Derives a node's status and disk alarms from the engine state. */
import * as Log from "../../../engine/data/Log.ts"
import type { Index, NodeId, Term } from "../../../engine/data/LogPosition.ts"
import { isVoter, type Member, type Membership, reachable } from "../../../engine/data/membership/Membership.ts"
import { isLeader, type State, type UnknownDisk } from "../../../engine/data/State.ts"
import * as Describe from "../../../engine/Describe.ts"
import * as Finalization from "../../../engine/rules/cluster/Finalization.ts"
import type { Fatal } from "../../../RaftError.ts"
import type { RetainedSnapshot } from "../../../Storage.ts"
import type { Alarm } from "../../alarms/alarms.ts"
import type { PartStatus } from "../../machine/partSet.ts"
import type { HistoryEvent } from "../history/eventHistory.ts"
import type { ProcessInfo } from "./processInfo.ts"

/** A cluster member and its role. */
export interface MemberStatus extends Member {
  readonly role: "voter" | "learner"
}

/** The status of a node: its role, log position, membership and alarms. */
export interface Status extends ProcessInfo {
  readonly id: NodeId
  readonly role: Describe.RoleName
  readonly term: Term
  /** The leader of the current term, if this node knows it. */
  readonly leader: NodeId | undefined
  /** The highest index that this node knows to be committed. */
  readonly commit: Index
  /** The highest index applied to the state machine. */
  readonly applied: Index
  /** The index of the last log entry, durable or not. */
  readonly last: Index
  /** The first index that the log still holds. For an empty log, the index of the next entry. */
  readonly first: Index
  /** The last index that the newest snapshot covers; 0 if there is no snapshot. */
  readonly snapshot: Index
  /**
   * The oldest snapshot from which point-in-time recovery can replay the log. Its index is 0 while the
   * log and its archive have all entries. Absent if the storage does not list its snapshots.
   */
  readonly recoverableFrom?: RetainedSnapshot
  readonly members: ReadonlyArray<MemberStatus>
  /**
   * The index of the last membership change; 0 for the initial members. If that entry has been compacted, this is the
   * snapshot's last index. Entries that only record the members' disk IDs do not count as changes.
   */
  readonly membershipIndex: Index
  /** The cluster's feature level, according to this node's log. */
  readonly featureLevel: number
  /** The newest feature level that this node supports. */
  readonly supportedFeatureLevel: number
  /** The fatal error that stopped the node; undefined while it runs. */
  readonly stopped: Fatal | undefined
  /** The alarms that no operator has cleared yet. */
  readonly alarms: ReadonlyArray<Alarm>
  /** The latest known lifecycle event of each other member, and the latest backup. */
  readonly events: ReadonlyArray<HistoryEvent>
  /** The backlog and the statistics of each part, such as a SQL database. Absent on a node without parts. */
  readonly parts?: ReadonlyArray<PartStatus>
  /** The service and the field of each `Outbox.schema` that this node hosts. Absent if there is none. */
  readonly outboxes?: ReadonlyArray<{ readonly service: string; readonly field: string }>
}

/** Lists the members and their roles, including members that are being removed. */
const membersOf = (membership: Membership): ReadonlyArray<MemberStatus> =>
  reachable(membership).map((member) => ({ ...member, role: isVoter(membership, member.id) ? "voter" : "learner" }))

export const of = (
  state: State,
  applied: Index,
  stopped: Fatal | undefined,
  alarms: ReadonlyArray<Alarm>
): Omit<Status, "events"> => ({
  id: state.id,
  role: Describe.role(state.role),
  term: state.term,
  leader: state.leader,
  commit: state.commit,
  applied,
  last: state.log.last,
  first: state.log.boundary.index + 1,
  snapshot: state.snapshot.index,
  members: membersOf(Log.membership(state.log)),
  membershipIndex: Log.changeIndex(state.log),
  featureLevel: Finalization.currentLevel(state),
  supportedFeatureLevel: Finalization.supportedBy(state, state.id) ?? 0,
  stopped,
  alarms
})

/** Whether the status must be published, because of a new role, term, leader, membership or disk alarm. */
export const differs = (before: State, after: State): boolean =>
  before.term !== after.term || before.leader !== after.leader || before.role._tag !== after.role._tag
  || Log.membership(before.log) !== Log.membership(after.log) || newDiskAlarms(before, after).length > 0

const none: ReadonlyArray<DiskAlarm> = []

/**
 * Whether this node has just won an election in a cluster with several voters. Only the winner logs it, so the cluster
 * logs one line per election.
 */
export const hasWon = (before: State, after: State): boolean =>
  isLeader(after) && (!isLeader(before) || before.term !== after.term) && Log.membership(after.log).voters.length > 1

/** A problem that this node has detected with another node's disk. */
export interface DiskAlarm {
  readonly id: NodeId
  /** Includes what the operator should do next. */
  readonly logMessage: string
  /** Omits transient details, because it is shown until an operator clears the alarm. */
  readonly alarmMessage: string
}

/** Returns the new alarms: a disk has lost entries, or a node has connected with a different disk ID. */
export const newDiskAlarms = (before: State, after: State): ReadonlyArray<DiskAlarm> =>
  // Optimization: skip the comparison if both lists are the same objects as before.
  before.losses === after.losses && before.strangers === after.strangers
    ? none
    : [...losses(before, after), ...diskMismatches(before, after)]

const losses = (before: State, after: State): ReadonlyArray<DiskAlarm> =>
  after.losses.filter((loss) => !before.losses.includes(loss)).map(({ id, index }) => ({
    id,
    logMessage:
      `${id} has lost entries up to ${index} that it had acknowledged. They are being resent. Check the disk of ${id}`,
    alarmMessage: `${id} has lost entries up to ${index} that it had acknowledged. Check the disk of ${id}`
  }))

const diskMismatches = (before: State, after: State): ReadonlyArray<DiskAlarm> => {
  const isNew = ({ id, incarnation }: UnknownDisk) =>
    !before.strangers.some((each) => each.id === id && each.incarnation === incarnation)
  return after.strangers.filter(isNew).map(({ id }) => ({
    id,
    logMessage:
      `${id} runs on a different disk than before, and is ignored. Remove ${id}, and add the node under a new ID`,
    alarmMessage: `${id} connected with a different disk than before`
  }))
}
