/**
 * Explains in sentences and numbers why a cluster has no leader, or why an entry is not committed.
 *
 * An explanation contains what one node knows. Ask the leader why an entry is not committed, and a node without a
 * leader why there is none. All times are in milliseconds before now.
 */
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
import * as Roles from "./rules/election/Roles.ts"
import * as Successor from "./rules/election/Successor.ts"
import * as LogRepair from "./rules/replication/LogRepair.ts"

/** What the leader knows of another member. */
export interface MemberView {
  readonly id: NodeId
  readonly isVoter: boolean
  /** The last entry that the member has on its disk and that agrees with the leader's log. */
  readonly match: Index
  /** How many entries the member lacks, or lacks at least, if it has not told this leader yet what it has. */
  readonly behind: number
  readonly mode: Progress.Progress["mode"]
  /** How long ago the member last answered. */
  readonly heardAgo: number
  /** The last entry that the member refused, and how long ago. The leader repairs the member's log from there. */
  readonly refused: { readonly index: Index; readonly ago: number } | undefined
  /** How many bytes of a snapshot the member has stored; undefined while the leader sends entries. */
  readonly snapshot: { readonly stored: number; readonly size: number } | undefined
}

/** The indexes of a node's log. */
export interface LogView {
  /** The last entry that the newest snapshot covers; 0 without one. */
  readonly snapshot: Index
  /** The first entry that the log still holds. */
  readonly first: Index
  readonly commit: Index
  readonly last: Index
}

export interface Explanation {
  /** The node's state in one line. */
  readonly state: string
  readonly log: LogView
  /** Sentences, the main reason first. */
  readonly reasons: ReadonlyArray<string>
  /** The other members, if this node leads. */
  readonly members: ReadonlyArray<MemberView>
}

const ago = (state: State, at: number): number => Math.round(state.now - at)

const viewOf = (state: State<Leader>, progress: Progress.Progress): MemberView => ({
  id: progress.id,
  isVoter: Membership.isVoter(Log.membership(state.log), progress.id),
  match: progress.match,
  behind: Progress.lag(progress, state.log.last),
  mode: progress.mode,
  heardAgo: ago(state, progress.heardAt),
  refused: progress.refused && { index: progress.refused.index, ago: ago(state, progress.refused.at) },
  snapshot: progress.sending && { stored: progress.sending.stored, size: state.snapshot.size }
})

const underRepair = ({ id, log }: State, lost: LogPosition): string => {
  const [before, after] = [Describe.position(lost), Describe.position(Log.lastPosition(log))]
  return `the disk of ${id} has lost a part of its log. The log ended at ${before}, and now ends at ${after}. ` +
    `${id} does not vote or stand for election until a leader has repaired the log`
}

/** What keeps this node from founding a cluster, and which peers it refuses. Each sentence says what to do. */
const ofIdentity = (state: State): ReadonlyArray<string> => {
  const { id, identity, leader } = state
  const cluster = identity?.met === undefined
    ? "A cluster exists already"
    : `${identity.met.id} belongs to a cluster already`
  const outside = Bootstrap.belongsElsewhere(state) && leader === undefined
    ? [
      `${cluster}, and the log of ${id} is empty. Add ${id} there: \`addVoter({ id: "${id}", … })\`. If it was a member ` +
      "before, its disk is lost: remove it first, and add it under a new id."
    ]
    : []
  return [...outside, ...PeerHandshake.objectionsNow(state)]
}

/** Why a leader does not write the newest format yet. */
const ofFormat = (state: State<Leader>): ReadonlyArray<string> => {
  const { identity, log } = state
  const isOpen = identity === undefined || identity.drawn === 0 || Log.membership(log).format !== undefined
  const old = isOpen ? [] : LogFormatUpgrade.cannotReadFormat(state)
  return old.length === 0
    ? []
    : [`the log keeps the format of older versions until ${old.join(", ")} can read the new one`]
}

/** What another node has told of this node's removal. */
const removal = ({ id, successors }: State): ReadonlyArray<string> =>
  successors === undefined
    ? []
    : [`${id} was removed from the cluster. It asks the present members for the log: ${Describe.members(successors)}`]

/** Why a node without a leader has none. */
const withoutLeader = (state: State): ReadonlyArray<string> => {
  const { electionDeadline, id, log, now, role } = state
  const membership = Log.membership(log)
  if (Bootstrap.belongsElsewhere(state)) return []
  const wait = `${id} waits for a leader for another ${Math.max(0, Math.round(electionDeadline - now))} ms`
  if (membership.members.length === 0) return [`${id} belongs to no cluster yet, and waits to be added`]
  if (Roles.isFenced(state)) {
    return [
      `an operator forced a membership while ${id} was away. If no leader of that membership contacts ${id}, then ${id} is ` +
      `no longer a member. Replace it by a node with another id and an empty disk`
    ]
  }
  if (state.lost !== undefined) return [underRepair(state, state.lost), wait]
  if (Membership.isWitness(membership, id)) return [`${id} is a witness, so it does not stand for election`, wait]
  if (!Membership.mayLead(membership, id)) return [`${id} has priority 0, so it does not stand for election`, wait]
  if (state.lacks !== undefined) {
    const entry = Describe.position(state.lacks)
    return [
      `${id} lacks entry ${entry}, which is committed. Until it has this entry, it does not stand for election, and votes ` +
      "only for nodes that have it",
      wait
    ]
  }
  if (!Roles.mayStand(state)) return [`${id} is not a voter, so it does not stand for election`, wait]
  if (state.isStalled) return [`the disk of ${id} does not respond, so ${id} does not stand for election`]
  if (Successor.leavesItToOthers(state)) {
    const why = state.isBlocked === true ? "its state machine waits for another release" : "it still applies its log"
    return [`${id} lets the others stand for election first, because ${why}`, wait]
  }
  if (role._tag !== "PreCandidate" && role._tag !== "Candidate") {
    return [`${id} knows no leader of term ${state.term}`, wait]
  }
  const asks = role._tag === "Candidate" ? "is a candidate" : "asks in a pre-vote whether it could win an election"
  const refusals = role.refused.map(({ at, from }) => `${from} refused ${ago(state, at)} ms ago`)
  const silent = Membership.others(membership, id).filter((other) =>
    Membership.isVoter(membership, other) && !role.granted.includes(other)
    && !role.refused.some((each) => each.from === other)
  )
  return [
    ...removal(state),
    `${id} ${asks} in term ${state.term}. It needs a majority of ${Describe.members(membership)}`,
    `votes so far: ${role.granted.length === 0 ? "none" : role.granted.join(", ")}`,
    ...refusals,
    ...silent.map((other) => `${other} has not answered`)
  ]
}

/** Why a leader has not committed what it has. */
const uncommitted = (state: State<Leader>, index: Index): ReadonlyArray<string> => {
  const { commit, durability, log, role } = state
  if (index <= commit) return [`entry ${index} is committed`]
  if (index > log.last) return [`there is no entry ${index}: the log ends at ${log.last}`]
  const membership = Log.membership(log)
  const lacking = role.progress.filter(({ id, match }) => Membership.isVoter(membership, id) && match < index)
  return [
    `entry ${index} is not on the disks of a majority of ${Describe.members(membership)}`,
    ...(durability.durable < index ? [`entry ${index} is not on the disk of ${state.id} yet`] : []),
    ...lacking.map((member) =>
      member.acknowledged === 0
        ? `${member.id} has not answered since ${state.id} leads`
        : `${member.id} has the entries up to ${member.match}. It last answered ${ago(state, member.heardAt)} ms ago`
    ),
    ...(index < role.since
      ? [`entry ${index} is of an earlier term, so it is committed together with entry ${role.since}`]
      : [])
  ]
}

/** Why this leader hands over by itself, as the end of a sentence. */
export const whyHandsOver = ({ isBlocked, isStalled }: State): string => {
  if (isStalled) return "its disk does not respond"
  return isBlocked === true ? "its state machine waits for another release" : "it still applies what was there before"
}

const asLeader = (state: State<Leader>, index: Index): ReadonlyArray<string> => {
  const left = Math.round(Heartbeat.quorumDeadline(state) - state.now)
  const { transfer } = state
  return [
    `${state.id} leads term ${state.term}`,
    ...uncommitted(state, index),
    ...(left < state.settings.electionTimeout / 2
      ? [`a majority has not answered ${state.id} lately. It steps down in ${Math.max(0, left)} ms if none does`]
      : []),
    ...(transfer === undefined ? [] : [`${state.id} transfers leadership to ${transfer.to}`]),
    ...(state.isStalled ? [`the disk of ${state.id} does not respond`] : [])
  ]
}

/**
 * Nodes that this one ignores, because they have another disk than the membership names. Those that were removed since,
 * or whose new disk is now the right one, need no advice.
 */
const strangers = (state: State): ReadonlyArray<string> =>
  state.strangers.filter(({ id, incarnation }) => MessageFilter.hasOtherDisk(state, id, incarnation)).map((
    { at, id, incarnation }
  ) =>
    `${id} came with another disk (${incarnation}) ${
      ago(state, at)
    } ms ago, and is ignored. The new disk does not hold ` +
    `what ${id} had promised. Remove ${id}, and add the node under another id`
  )

/** Members whose disks have lost entries. */
const losses = (state: State): ReadonlyArray<string> =>
  LogRepair.lossesOfMembers(state).map(({ at, id, index }) => {
    const when = `${ago(state, at)} ms ago`
    return `${id} had acknowledged the entries up to ${index}. It had lost some of them ${when}. Check the disk of ${id}`
  })

/** Explains who leads or why nobody does, and why the entry `index` (by default the last one) is not committed. */
export const explain = (state: State, index: Index = state.log.last): Explanation => {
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
        ...losses(state),
        ...strangers(state),
        ...ofIdentity(state),
        ...ofFormat(state)
      ],
      members: state.role.progress.map((each) => viewOf(state, each))
    }
  }
  if (state.leader === undefined) {
    return { ...known, reasons: [...ofIdentity(state), ...withoutLeader(state), ...strangers(state)], members: [] }
  }
  const heard = `${state.leader} leads term ${state.term}. It was last heard ${ago(state, state.heardLeaderAt)} ms ago`
  const fate = index <= state.commit
    ? `entry ${index} is committed`
    : `${state.id} does not know whether entry ${index} is committed. Ask the leader, ${state.leader}`
  const repair = state.lost === undefined ? [] : [underRepair(state, state.lost)]
  return { ...known, reasons: [heard, fate, ...repair, ...strangers(state), ...ofIdentity(state)], members: [] }
}
