/**
 * The status of a node, and what its operators are warned of.
 */
import * as Log from "../../../engine/data/Log.ts"
import type { Index, NodeId, Term } from "../../../engine/data/LogPosition.ts"
import { isVoter, type Member, type Membership, reachable } from "../../../engine/data/membership/Membership.ts"
import { isLeader, type State, type UnknownDisk } from "../../../engine/data/State.ts"
import * as Describe from "../../../engine/Describe.ts"
import type { Fatal } from "../../../RaftError.ts"
import type { Alarm } from "../../driver/health/alarms.ts"
import type { HistoryEvent } from "../history/eventHistory.ts"
import type { ProcessInfo } from "./processInfo.ts"

/** A member, and whether it votes. */
export interface MemberStatus extends Member {
  readonly role: "voter" | "learner"
}

export interface Status extends ProcessInfo {
  readonly id: NodeId
  readonly role: Describe.RoleName
  readonly term: Term
  /** The leader of the term, as far as this node knows. */
  readonly leader: NodeId | undefined
  readonly commit: Index
  readonly applied: Index
  /** The newest entry of the log, durable or not. */
  readonly last: Index
  /** The first entry that the log still holds. In an empty log, the index of the next entry. */
  readonly first: Index
  /** The last entry that the newest snapshot covers; 0 without one. */
  readonly snapshot: Index
  readonly members: ReadonlyArray<MemberStatus>
  /**
   * The index of the entry that last changed the members; 0 for the founding members. If a snapshot has replaced that
   * entry, this is the index of the snapshot's last entry. A leader also writes entries that only record the disks of
   * the members. These do not count as changes.
   */
  readonly membershipIndex: Index
  /** Why the node has stopped itself; undefined while it works. */
  readonly stopped: Fatal | undefined
  /**
   * What the disk of this node has lost, in a sentence, until an operator clears the alarm.
   *
   * @deprecated It is one of the `alarms`.
   */
  readonly damage?: string
  /** What an operator must look at and has not cleared yet. Nodes of earlier releases do not tell it. */
  readonly alarms?: ReadonlyArray<Alarm>
  /**
   * The last that this node knows of the life of each other member, and the newest backup. Nodes of earlier releases do
   * not tell it.
   */
  readonly events?: ReadonlyArray<HistoryEvent>
}

/** During a change, the members that are on their way out still belong to it. */
const membersOf = (membership: Membership): ReadonlyArray<MemberStatus> =>
  reachable(membership).map((member) => ({ ...member, role: isVoter(membership, member.id) ? "voter" : "learner" }))

export const of = (
  state: State,
  applied: Index,
  stopped: Fatal | undefined,
  alarms: ReadonlyArray<Alarm>
): Status => ({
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
  stopped,
  ...damageIn(alarms, state.id),
  alarms
})

const damageIn = (alarms: ReadonlyArray<Alarm>, id: NodeId): Pick<Status, "damage"> => {
  const own = alarms.find(({ about, kind }) => kind === "disk" && about === id)
  return own === undefined ? {} : { damage: own.message }
}

/** Whether the node must publish its status: the role, term, leader or membership has changed, or an alarm is new. */
export const differs = (before: State, after: State): boolean =>
  before.term !== after.term || before.leader !== after.leader || before.role._tag !== after.role._tag
  || Log.membership(before.log) !== Log.membership(after.log) || alarms(before, after).length > 0

const none: ReadonlyArray<DiskAlarm> = []

/**
 * Whether this node has become the leader of others. Only the leader logs it, so that a cluster has one line for each
 * election.
 */
export const hasWon = (before: State, after: State): boolean =>
  isLeader(after) && (!isLeader(before) || before.term !== after.term) && Log.membership(after.log).voters.length > 1

/** What this node has found out about the disk of another one. */
export interface DiskAlarm {
  readonly id: NodeId
  /** What the log says, with what to do now. */
  readonly message: string
  /** What stays true until an operator clears the alarm. */
  readonly fact: string
}

/** New alarms: a disk has lost entries, or a node came with another disk. */
export const alarms = (before: State, after: State): ReadonlyArray<DiskAlarm> =>
  // Quicker: the lists are the same in most turns.
  before.losses === after.losses && before.strangers === after.strangers
    ? none
    : [...losses(before, after), ...strangers(before, after)]

const losses = (before: State, after: State): ReadonlyArray<DiskAlarm> =>
  after.losses.filter((loss) => !before.losses.includes(loss)).map(({ id, index }) => ({
    id,
    message:
      `${id} has lost entries up to ${index} that it had acknowledged. They are sent again. Check the disk of ${id}`,
    fact: `${id} has lost entries up to ${index} that it had acknowledged. Check the disk of ${id}`
  }))

const strangers = (before: State, after: State): ReadonlyArray<DiskAlarm> => {
  const isNew = ({ id, incarnation }: UnknownDisk) =>
    !before.strangers.some((each) => each.id === id && each.incarnation === incarnation)
  return after.strangers.filter(isNew).map(({ id }) => ({
    id,
    message: `${id} runs on another disk than before, and is ignored. Remove ${id}, and add the node under a new id`,
    fact: `${id} came with another disk than it had before`
  }))
}
