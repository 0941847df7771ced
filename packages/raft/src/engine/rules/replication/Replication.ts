/**
 * The leader's side of replication: bringing the logs of the others in line with its own (§3.5).
 *
 * `Progress` holds what the leader knows of each member. Answers change it (`onAppendReply`); after each batch of
 * inputs `sendToMembers` sends every member what it lacks.
 */
import type { Unsent } from "../../data/Input.ts"
import * as Log from "../../data/Log.ts"
import type { Index, NodeId } from "../../data/LogPosition.ts"
import * as LogPosition from "../../data/LogPosition.ts"
import * as Membership from "../../data/membership/Membership.ts"
import type { AppendReply } from "../../data/Message.ts"
import { halt, type Next, next, send } from "../../data/Next.ts"
import type { Output } from "../../data/Output.ts"
import * as Progress from "../../data/Progress.ts"
import * as Sizes from "../../data/Sizes.ts"
import { isLeader, type Leader, type State } from "../../data/State.ts"
import * as Roles from "../election/Roles.ts"
import * as SnapshotSending from "../snapshots/SnapshotSending.ts"

// ---- answers ----

/** Any answer of this term shows that the member still follows. What it says of the member's log may be out of date. */
export const onAppendReply = (state: State<Leader>, reply: AppendReply): Next => {
  // No true answer speaks of a round that has not begun, or of entries that this leader does not have.
  if (reply.sequence > state.role.sequence || (reply.accepted && reply.match > state.log.last)) return next(state)
  return next(
    Roles.updateMember(
      reply.accepted ? state : noteLostEntries(state, reply),
      reply.from,
      (progress) =>
        reply.accepted
          ? afterAcceptance(state, progress, reply)
          : afterRefusal(state, Progress.hear(progress, reply.sequence, state.now), reply)
    )
  )
}

/** If a member has lost entries that it had acknowledged, they no longer count as held by it, and are sent again. */
const noteLostEntries = (state: State<Leader>, { from, match, sequence }: AppendReply): State<Leader> => {
  const progress = Progress.find(state.role.progress, from)
  if (progress === undefined || !Progress.isLoss(progress, match, sequence)) return state
  const losses = [...state.losses.filter(({ id }) => id !== from), { id: from, index: progress.match, at: state.now }]
  return Roles.updateMember({ ...state, losses }, from, () => Progress.probe({ ...progress, match: 0 }, match + 1))
}

/** The member's log agrees up to `match`. From now on entries are sent ahead of its answers. */
export const afterAcceptance = (
  { log, now, role }: State<Leader>,
  progress: Progress.Progress,
  { last, match, sequence }: AppendReply
): Progress.Progress => {
  const isGrown = match > progress.match
  // While the leader probes, an answer about an earlier entry proves nothing. A member whose log agrees only up to a
  // point before the boundary needs the snapshot.
  const isReached = progress.mode === "probe" ? match >= progress.next - 1 : match >= log.boundary.index
  const isFound = isReached || progress.mode === "replicate"
  return {
    ...Progress.hear(progress, sequence, now),
    match: isGrown ? match : progress.match,
    matchedIn: isGrown ? role.sequence : progress.matchedIn,
    next: Math.max(progress.next, match + 1),
    mode: isFound ? "replicate" : progress.mode,
    waiting: !isFound && progress.waiting,
    sending: isFound ? undefined : progress.sending,
    readiness: last - match
  }
}

/**
 * The member lacks the entry before those it was sent. Looks for the place where the logs part. Old refusals are
 * ignored.
 */
const afterRefusal = (state: State, progress: Progress.Progress, reply: AppendReply): Progress.Progress => {
  const isOld = progress.mode === "probe" ? reply.match !== progress.next - 1 : reply.match >= progress.next
  if (isOld || reply.match <= progress.match || progress.mode === "snapshot") return progress
  const refused = { index: reply.match, at: state.now }
  return Progress.probe(
    { ...progress, refused },
    Math.max(1, Log.agreement(state.log, Math.min(reply.last, reply.match - 1), reply.runs) + 1)
  )
}

/** The transport did not send entries to a member. They are sent again after the next heartbeat is answered. */
export const onUnsent = (state: State<Leader>, { from, to }: Unsent): Next =>
  next(
    Roles.updateMember(state, to, (progress) =>
      from >= progress.next || progress.mode === "snapshot"
        ? progress
        : { ...Progress.probe(progress, from), waiting: true })
  )

// ---- sending ----

/** Sends each member what it lacks. */
export const sendToMembers = (state: State): Next | undefined => {
  if (!isLeader(state)) return undefined
  const outputs: Array<Output> = []
  const role = sendUpdates(state, outputs)
  return role === state.role ? undefined : [{ ...state, role }, outputs]
}

/**
 * Adds to `outputs` the messages that are due: entries within each member's window, or else a heartbeat of a new round
 * or the commit index. Returns what the leader knows afterwards; the same object if there was nothing to send.
 */
export const sendUpdates = (state: State<Leader>, outputs: Array<Output>): Leader => {
  const { commit, now, role, settings } = state
  const before = outputs.length
  const deadline = Math.min(role.newsDeadline, now + settings.commitDelay)
  const progress = role.progress.map((each) => sendToMember(state, each, now >= deadline, outputs))
  const newsDeadline = progress.some((each) => lacksCommit(each, commit)) ? deadline : Number.POSITIVE_INFINITY
  return outputs.length === before && newsDeadline === role.newsDeadline ? role : { ...role, progress, newsDeadline }
}

/** Whether the member holds entries that are committed, and was not told so. */
const lacksCommit = ({ mode, next, toldCommit, waiting }: Progress.Progress, commit: Index): boolean =>
  toldCommit < commit && toldCommit < next - 1 && !waiting && mode !== "snapshot"

/**
 * The last entry that a member may be sent. A member that never stands for election is sent only what is on the disk of
 * a voter that does. Otherwise it could be the only one left with some entry: it would refuse all candidates, which
 * have less, and nobody could be elected.
 */
const lastSendable = (state: State<Leader>, id: NodeId): Index => {
  const { durability, log, role } = state
  const membership = Log.membership(log)
  if (Membership.mayLead(Log.membershipOf(log, id), id)) return log.last
  const leading = membership.voters.filter((voter) => Membership.mayLead(membership, voter))
  return Math.max(
    0,
    ...leading.map((voter) => voter === state.id ? durability.durable : Progress.find(role.progress, voter)?.match ?? 0)
  )
}

/**
 * Whether a heartbeat is due to a member that did not answer the last one, which may be stuck behind a large message.
 */
const isBlocked = ({ now, role, settings }: State<Leader>, progress: Progress.Progress): boolean =>
  progress.told < role.sequence && now - progress.heardAt > settings.heartbeatInterval
  && (progress.mode !== "replicate" || progress.match < progress.next - 1)

const sendToMember = (
  state: State<Leader>,
  progress: Progress.Progress,
  isNewsDue: boolean,
  outputs: Array<Output>
): Progress.Progress => {
  // All logs begin alike, so this heartbeat does not depend on earlier messages, and may overtake them.
  if (isBlocked(state, progress)) outputs.push(appendEntries(state, progress.id, LogPosition.start, 0))
  if (SnapshotSending.isNeeded(state, progress)) return SnapshotSending.sendSnapshot(state, progress, outputs)
  const isBehind = progress.next <= state.log.last && !progress.waiting
  const current = isBehind ? sendWindow(state, progress, outputs) : progress
  // A committed membership is told at once: a removed member must hear of its removal (§4.2.2).
  const isNews = lacksCommit(current, state.commit)
    && (isNewsDue || current.toldCommit < Log.membershipIndex(state.log))
  return isNews || current.told < state.role.sequence ? sendEntries(state, current, current.next - 1, outputs) : current
}

/** Sends entries ahead of their answers, as many as the window allows. */
const sendWindow = (
  state: State<Leader>,
  progress: Progress.Progress,
  outputs: Array<Output>
): Progress.Progress => {
  const { log: { sizes }, settings: { maxBytesInFlight, maxEntriesInFlight, maxEntriesPerMessage } } = state
  const limit = Math.min(lastSendable(state, progress.id), progress.match + maxEntriesInFlight)
  const window = Sizes.within(sizes, progress.match, limit, maxBytesInFlight)
  let current = progress
  while (current.next <= window && !current.waiting) {
    current = sendEntries(state, current, Math.min(window, current.next + maxEntriesPerMessage - 1), outputs)
  }
  return current
}

const appendEntries = (state: State<Leader>, to: NodeId, previous: LogPosition.LogPosition, last: Index): Output =>
  send(state, to, {
    _tag: "AppendEntries",
    from: state.id,
    term: state.term,
    previous,
    last,
    runs: Log.runsBetween(state.log, previous.index + 1, last),
    memberships: Log.membershipsBetween(state.log, previous.index + 1, last),
    commit: state.commit,
    sequence: state.role.sequence
  })

/** Sends one message with the entries from the member's `next` up to `last`, possibly none. */
const sendEntries = (
  state: State<Leader>,
  progress: Progress.Progress,
  last: Index,
  outputs: Array<Output>
): Progress.Progress => {
  const index = progress.next - 1
  const term = Log.termAt(state.log, index)
  if (typeof term !== "number") return halt(`nothing is known of entry ${index}, which ${progress.id} needs`)
  outputs.push(appendEntries(state, progress.id, { term, index }, last))
  const probing = progress.mode === "probe"
  return {
    ...progress,
    next: probing ? progress.next : last + 1,
    waiting: probing,
    told: state.role.sequence,
    toldCommit: Math.min(state.commit, last)
  }
}
