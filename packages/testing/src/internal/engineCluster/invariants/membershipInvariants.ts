/**
 * Invariants of membership changes (chapter 4).
 *
 * These checks must catch bugs in the engine's quorum arithmetic, so they do not use it. They enumerate every set of
 * voters instead.
 */
import { type Input, Log, LogPosition, Membership, type Output, type State } from "effect-raft/engine"
import * as Disk from "../disk.ts"
import { hold } from "./assertInvariant.ts"

/** An operator request and the node that it was sent to. */
export type Request = (Input.ChangeMembership | Input.TransferLeadership | Input.ForceMembership) & {
  readonly of: LogPosition.NodeId
}

/** Pending operator requests and cached quorum checks. */
export interface Changes {
  readonly open: Map<State.Handle, Request>
  /** The number of responses of each kind. */
  readonly answers: Map<Output.Output["_tag"], number>
  /** Caches, for each pair of memberships, whether all their quorums intersect. */
  readonly meeting: Map<string, boolean>
  /**
   * The IDs of the disks that replaced lost disks. A replacement starts without the node's earlier votes and entries.
   */
  readonly forgetful: Set<number>
}

/** Creates an empty record of changes. */
export const make = (): Changes => ({ open: new Map(), answers: new Map(), meeting: new Map(), forgetful: new Set() })

/** Copies the requests to branch an execution. The quorum cache is shared. */
export const copy = ({ answers, forgetful, meeting, open }: Changes): Changes => ({
  open: new Map(open),
  answers: new Map(answers),
  meeting,
  forgetful: new Set(forgetful)
})

const isMajority = (voters: ReadonlyArray<LogPosition.NodeId>, ids: ReadonlyArray<LogPosition.NodeId>): boolean =>
  2 * voters.filter((id) => ids.includes(id)).length > voters.length

/** Whether these nodes are a quorum: a majority of the voters, and of the outgoing voters if there are any. */
export const canDecide = (
  { outgoing, voters }: Membership.Membership,
  ids: ReadonlyArray<LogPosition.NodeId>
): boolean => isMajority(voters, ids) && (outgoing.length === 0 || isMajority(outgoing, ids))

/** Whether every quorum of one membership intersects every quorum of the other. */
const quorumsIntersect = (before: Membership.Membership, after: Membership.Membership): boolean => {
  const all = [...new Set([before, after].flatMap(({ outgoing, voters }) => [...voters, ...outgoing]))]
  for (let choice = 0; choice < 2 ** all.length; choice++) {
    const ids = all.filter((_, position) => (choice & (1 << position)) !== 0)
    if (canDecide(before, ids) && canDecide(after, all.filter((id) => !ids.includes(id)))) return false
  }
  return true
}

const votersOf = ({ outgoing, voters }: Membership.Membership): string => `${outgoing.join(",")}&${voters.join(",")}`

/** The view of a node that these invariants check. */
export interface Held {
  readonly id: LogPosition.NodeId
  readonly state: State.State
  readonly entries: ReadonlyArray<Disk.Entry>
  readonly founding: Membership.Membership
}

/** Whether the entry is a forced reconfiguration. */
const isForced = (entries: ReadonlyArray<Disk.Entry>, index: LogPosition.Index): boolean =>
  LogPosition.epochOf(entries[index - 2]?.term ?? 0) < LogPosition.epochOf(entries[index - 1]?.term ?? 0)

/** Checks the memberships in the log of a node. */
export const checkLog = ({ meeting }: Changes, { entries, founding, id, state }: Held, committed: number): void => {
  const held = Disk.memberships(entries)
  const inEngine = state.log.memberships
  // Compare only the memberships after the log boundary, because the engine drops compacted ones.
  const above = held.filter(({ index }) => index > state.log.boundary.index)
  const isSame = above.length === inEngine.length
    && above.every(({ index, membership }, position) =>
      inEngine[position]?.index === index && inEngine[position].membership === membership
    )
  hold("a node's membership is the last one in its log", isSame, () => id)
  // Do not count forced reconfigurations, which are allowed while another change is in flight.
  const open = held.filter(({ index }) => index > committed && !isForced(entries, index))
  hold("at most one membership change is in flight", open.length <= 1, () => `${id} has ${open.length}`)
  for (const [position, { index, membership }] of held.entries()) {
    const before = held[position - 1]?.membership ?? founding
    if (before.voters.length === 0 || isForced(entries, index)) continue
    const key = `${votersOf(before)}→${votersOf(membership)}`
    const intersects = meeting.get(key) ?? quorumsIntersect(before, membership)
    meeting.set(key, intersects)
    hold("the quorums of consecutive memberships intersect", intersects, () => `${key} at ${index} on ${id}`)
  }
}

/** Records an operator request. */
export const asked = ({ open }: Changes, of: LogPosition.NodeId, input: Input.Input): void => {
  const isRequest = input._tag === "ChangeMembership" || input._tag === "TransferLeadership"
    || input._tag === "ForceMembership"
  if (isRequest) open.set(input.request, { ...input, of })
}

/** Records a crash. The node's pending requests get no response. */
export const died = ({ open }: Changes, of: LogPosition.NodeId): void => {
  for (const [request, each] of open) if (each.of === of) open.delete(request)
}

/** Whether the membership is the result of the change. */
const isAchieved = (change: Membership.Change, { members, outgoing, voters }: Membership.Membership): boolean => {
  const isMember = (id: string) => members.some((member) => member.id === id)
  if (outgoing.length > 0) return false
  switch (change._tag) {
    case "AddVoter":
      return voters.includes(change.member.id)
    case "AddLearner":
      return isMember(change.member.id)
    case "Promote":
      return voters.includes(change.id)
    case "Demote":
      return isMember(change.id) && !voters.includes(change.id)
    case "Remove":
      return !isMember(change.id)
    case "Replace":
      return [...change.voters].sort().join() === voters.join()
  }
}

type AdminResponse = Exclude<Extract<Output.Output, { readonly request: State.Handle }>, Output.SnapshotDone>

/** The handle of internal requests, such as a leadership transfer caused by a stalled disk. */
const internalRequest = 0

/** Checks the response to an operator request. */
export const answered = (
  changes: Changes,
  response: AdminResponse,
  committed: ReadonlyArray<Disk.Entry>,
  leader: LogPosition.NodeId | undefined,
  founding?: Membership.Membership
): void => {
  if (response.request === internalRequest) return
  const request = changes.open.get(response.request)
  hold("a request has one response", changes.open.delete(response.request), () => `#${response.request}`)
  changes.answers.set(response._tag, (changes.answers.get(response._tag) ?? 0) + 1)
  if (response._tag === "ChangeDone" && request?._tag === "ChangeMembership") {
    const membership = Disk.memberships(committed.slice(0, response.index)).at(-1)?.membership ?? founding
    const isTrue = membership !== undefined && isAchieved(request.change, membership)
    hold("a completed membership change is committed and fully in effect", isTrue, () => `#${response.request}`)
  }
  if (response._tag === "TransferDone") {
    hold(
      "the leader reported by a transfer is the current leader",
      leader === response.leader,
      () => `reported ${response.leader}, but ${leader} is leader`
    )
  }
}

/** The votes and acknowledgements from peer `id` that this node has counted. */
const creditOf = ({ role }: State.State, id: LogPosition.NodeId): string => {
  if (role._tag === "Follower") return ""
  if (role._tag !== "Leader") return `${role.granted.includes(id)}`
  const progress = role.progress.find((each) => each.id === id)
  return `${progress?.match} ${progress?.acknowledged} ${progress?.heardAt}`
}

/**
 * Checks that a node ignores a member's votes and acknowledgements if they carry a disk ID other than the recorded one.
 */
export const checkUnknownDisks = (
  { forgetful }: Changes,
  before: State.State,
  inputs: ReadonlyArray<Input.Input>,
  after: State.State
): void => {
  for (const input of inputs) {
    if (input._tag !== "Receive" || input.incarnation === undefined || !forgetful.has(input.incarnation)) continue
    const { from } = input.message
    const known = Membership.find(Log.membership(before.log), from)?.incarnation
    const isOnlyDisk = inputs.every((each) =>
      each === input || each._tag !== "Receive" || each.message.from !== from || each.incarnation === input.incarnation
    )
    const isSameRole = before.role._tag === after.role._tag && before.term === after.term
      && Log.membershipIndex(before.log) === Log.membershipIndex(after.log)
    if (known === undefined || known === input.incarnation || !isOnlyDisk || !isSameRole) continue
    const counts = creditOf(before, from) !== creditOf(after, from)
    hold("votes and acknowledgements from a replaced disk are ignored", !counts, () => `${from} on ${after.id}`)
  }
}
