/**
 * Invariants of membership changes (chapter 4).
 *
 * Majorities are counted in another way than in the engine, by trying every set of voters. So a mistake in the engine's
 * counting is found.
 */
import { type Input, Log, LogPosition, Membership, type Output, type State } from "effect-raft/engine"
import * as Disk from "../engineCluster/disk.ts"
import { hold } from "./assertInvariant.ts"

/** A request of an operator, and the node that it was sent to. */
export type Request = (Input.ChangeMembership | Input.TransferLeadership | Input.ForceMembership) & {
  readonly of: LogPosition.NodeId
}

/** Open requests, and results about majorities. */
export interface Changes {
  readonly open: Map<State.Handle, Request>
  /** The number of answers of each kind. */
  readonly answers: Map<Output.Output["_tag"], number>
  /** For pairs of memberships, whether any two majorities have a node in common. */
  readonly meeting: Map<string, boolean>
  /** Empty disks that have replaced others, and so have forgotten what those had promised. */
  readonly forgetful: Set<number>
}

export const make = (): Changes => ({ open: new Map(), answers: new Map(), meeting: new Map(), forgetful: new Set() })

/** Copies the requests, so that the cluster can continue in another way. The results about majorities are shared. */
export const copy = ({ answers, forgetful, meeting, open }: Changes): Changes => ({
  open: new Map(open),
  answers: new Map(answers),
  meeting,
  forgetful: new Set(forgetful)
})

const isMost = (voters: ReadonlyArray<LogPosition.NodeId>, ids: ReadonlyArray<LogPosition.NodeId>): boolean =>
  2 * voters.filter((id) => ids.includes(id)).length > voters.length

/** Whether these nodes are a majority of the voters, and of the outgoing voters if there are any. */
export const canDecide = (
  { outgoing, voters }: Membership.Membership,
  ids: ReadonlyArray<LogPosition.NodeId>
): boolean => isMost(voters, ids) && (outgoing.length === 0 || isMost(outgoing, ids))

/** Whether every majority of one membership has a node in common with every majority of the other. */
const mustMeet = (before: Membership.Membership, after: Membership.Membership): boolean => {
  const all = [...new Set([before, after].flatMap(({ outgoing, voters }) => [...voters, ...outgoing]))]
  for (let choice = 0; choice < 2 ** all.length; choice++) {
    const ids = all.filter((_, place) => (choice & (1 << place)) !== 0)
    if (canDecide(before, ids) && canDecide(after, all.filter((id) => !ids.includes(id)))) return false
  }
  return true
}

const votersOf = ({ outgoing, voters }: Membership.Membership): string => `${outgoing.join(",")}&${voters.join(",")}`

/** What these invariants see of a node. */
export interface Held {
  readonly id: LogPosition.NodeId
  readonly state: State.State
  readonly entries: ReadonlyArray<Disk.Entry>
  readonly founding: Membership.Membership
}

/** Whether the entry was forced by an operator. */
const isForced = (entries: ReadonlyArray<Disk.Entry>, index: LogPosition.Index): boolean =>
  LogPosition.epochOf(entries[index - 2]?.term ?? 0) < LogPosition.epochOf(entries[index - 1]?.term ?? 0)

/** Checks the memberships in the log of a node. */
export const checkLog = ({ meeting }: Changes, { entries, founding, id, state }: Held, committed: number): void => {
  const held = Disk.memberships(entries)
  const believed = state.log.memberships
  // The engine does not know the memberships of compacted entries.
  const above = held.filter(({ index }) => index > state.log.boundary.index)
  const isSame = above.length === believed.length
    && above.every(({ index, membership }, place) =>
      believed[place]?.index === index && believed[place].membership === membership
    )
  hold("the membership of a node is the last in its log", isSame, () => id)
  // An operator may force a membership while a change is under way.
  const open = held.filter(({ index }) => index > committed && !isForced(entries, index))
  hold("one change of membership is under way at a time", open.length <= 1, () => `${id} has ${open.length}`)
  for (const [place, { index, membership }] of held.entries()) {
    const before = held[place - 1]?.membership ?? founding
    if (before.voters.length === 0 || isForced(entries, index)) continue
    const key = `${votersOf(before)}→${votersOf(membership)}`
    const meets = meeting.get(key) ?? mustMeet(before, membership)
    meeting.set(key, meets)
    hold("majorities of a membership and the next have a node in common", meets, () => `${key} at ${index} on ${id}`)
  }
}

/** Records a request of an operator. */
export const asked = ({ open }: Changes, of: LogPosition.NodeId, input: Input.Input): void => {
  const isRequest = input._tag === "ChangeMembership" || input._tag === "TransferLeadership"
    || input._tag === "ForceMembership"
  if (isRequest) open.set(input.request, { ...input, of })
}

/** Records a crash, after which open requests to the node get no answer. */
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

type Answer = Exclude<Extract<Output.Output, { readonly request: State.Handle }>, Output.SnapshotDone>

/** The handle of requests without an operator: a leader with a stalled disk transfers its leadership by itself. */
const nobody = 0

/** Checks the answer to an operator. */
export const answered = (
  changes: Changes,
  answer: Answer,
  committed: ReadonlyArray<Disk.Entry>,
  leader: LogPosition.NodeId | undefined,
  founding?: Membership.Membership
): void => {
  if (answer.request === nobody) return
  const request = changes.open.get(answer.request)
  hold("a request has one answer", changes.open.delete(answer.request), () => `#${answer.request}`)
  changes.answers.set(answer._tag, (changes.answers.get(answer._tag) ?? 0) + 1)
  if (answer._tag === "ChangeDone" && request?._tag === "ChangeMembership") {
    const membership = Disk.memberships(committed.slice(0, answer.index)).at(-1)?.membership ?? founding
    const isTrue = membership !== undefined && isAchieved(request.change, membership)
    hold("a change that is done is committed, and nothing of it is left to do", isTrue, () => `#${answer.request}`)
  }
  if (answer._tag === "TransferDone") {
    hold("whom a transfer names leads", leader === answer.leader, () => `${answer.leader}, and ${leader} leads`)
  }
}

/** The votes and acknowledgements that a node has counted for another node. */
const creditOf = ({ role }: State.State, id: LogPosition.NodeId): string => {
  if (role._tag === "Follower") return ""
  if (role._tag !== "Leader") return `${role.granted.includes(id)}`
  const progress = role.progress.find((each) => each.id === id)
  return `${progress?.match} ${progress?.acknowledged} ${progress?.heardAt}`
}

/** A node that knows which disk a member has must not count votes or acknowledgements of another disk. */
export const checkStrangers = (
  { forgetful }: Changes,
  before: State.State,
  inputs: ReadonlyArray<Input.Input>,
  after: State.State
): void => {
  for (const input of inputs) {
    if (input._tag !== "Receive" || input.incarnation === undefined || !forgetful.has(input.incarnation)) continue
    const { from } = input.message
    const known = Membership.find(Log.membership(before.log), from)?.incarnation
    const isOne = inputs.every((each) =>
      each === input || each._tag !== "Receive" || each.message.from !== from || each.incarnation === input.incarnation
    )
    const isSameRole = before.role._tag === after.role._tag && before.term === after.term
      && Log.membershipIndex(before.log) === Log.membershipIndex(after.log)
    if (known === undefined || known === input.incarnation || !isOne || !isSameRole) continue
    const counts = creditOf(before, from) !== creditOf(after, from)
    hold("a disk that has forgotten counts for nothing", !counts, () => `${from} on ${after.id}`)
  }
}
