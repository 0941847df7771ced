/**
 * The follower's side of replication: taking entries from the leader, and answering (§3.5).
 */
import * as Durability from "../../data/Durability.ts"
import * as FollowerStatus from "../../data/FollowerStatus.ts"
import type { Receive } from "../../data/Input.ts"
import * as Log from "../../data/Log.ts"
import type { Index } from "../../data/LogPosition.ts"
import type { AppendEntries, AppendReply, InstallSnapshot } from "../../data/Message.ts"
import { halt, type Next, next, send, write } from "../../data/Next.ts"
import type { Output } from "../../data/Output.ts"
import type { State } from "../../data/State.ts"
import * as Bootstrap from "../cluster/Bootstrap.ts"
import * as Roles from "../election/Roles.ts"
import * as Successor from "../election/Successor.ts"
import * as StaleReads from "../reads/StaleReads.ts"
import * as Commit from "./Commit.ts"

type Answer = Pick<AppendReply, "accepted" | "match" | "last" | "runs">

const appendReply = (
  state: State,
  { from, sequence }: AppendEntries | InstallSnapshot,
  { accepted, last, match, runs }: Answer,
  after: Durability.WriteId = 0
): Output => {
  const { id, term } = state
  return send(state, from, { _tag: "AppendReply", from: id, term, sequence, accepted, match, last, runs }, after)
}

/** Tells the leader that the logs agree up to `match`. The reply leaves once that part of the log is durable. */
export const acceptReply = (state: State, message: AppendEntries | InstallSnapshot, match: Index): Output => {
  const readiness = FollowerStatus.make(state.applied, Successor.obstacleOf(state))
  const reply: Answer = { accepted: true, match, last: match + readiness, runs: [] }
  return appendReply(state, message, reply, Durability.writeCovering(state.durability, match))
}

/** Refuses entries because the log does not hold the one before them, and tells the leader where to look instead. */
const refuseEntries = (state: State, message: AppendEntries): Next => {
  const { index } = message.previous
  if (index <= state.commit) halt(`the leader of term ${message.term} contradicts what is committed at ${index}`)
  // The missing entry is committed, perhaps with the vote of this very node, whose disk has lost it since.
  const informed = index <= message.commit ? { ...state, lacks: message.previous } : state
  return next(informed, appendReply(state, message, { accepted: false, match: index, ...Log.hint(state.log, index) }))
}

/**
 * Takes the leader's entries if they continue the log (§3.5), and drops entries that contradict them. Entries past the
 * message stay if nothing contradicts them: a longer message may have overtaken this one.
 */
export const onAppendEntries = (state: State, message: AppendEntries, received: Receive): Next => {
  const following = Roles.followLeader(state, message.from, StaleReads.leaderCommitOf(state, message))
  const { boundary } = following.log
  // Everything up to the boundary is committed, so the logs agree there. Only entries above it are compared.
  const fits = message.previous.index < boundary.index || Log.holds(following.log, message.previous)
  if (!fits) return refuseEntries(following, message)
  const agreed = Math.max(message.last, boundary.index)
  const first = Log.divergence(following.log, boundary.index, message.last, message.runs)
  if (first > message.last) {
    return next(Commit.learnCommit(following, message.commit, agreed), acknowledgement(following, message, agreed))
  }
  const [joined, forgotten] = Bootstrap.dropOtherFounders(following, message)
  const [appended, written] = replaceEntries(joined, message, first, received)
  return next(appended, ...forgotten, written, acknowledgement(appended, message, agreed))
}

/**
 * Tells the leader how far the logs agree. The reply to entries waits until they are durable. A heartbeat only asks
 * whether this node still follows, so it is answered at once with what is durable already: a slow disk must not delay
 * that.
 */
export const acknowledgement = (state: State, message: AppendEntries, agreed: Index): Output => {
  const isHeartbeat = message.last === message.previous.index
  return acceptReply(state, message, isHeartbeat ? Math.min(agreed, state.durability.durable) : agreed)
}

/** Writes the leader's entries from `first` on in place of those that the log holds there. */
const replaceEntries = (state: State, message: AppendEntries, first: Index, { batch, bytes = 0 }: Receive) => {
  if (first <= state.commit) halt(`the leader of term ${message.term} contradicts what is committed at ${first}`)
  const conflicts = first <= state.log.last
  const kept = conflicts ? Log.truncateAfter(state.log, first - 1) : state.log
  const runs = Log.sliceRuns(message.runs, first, message.last)
  const memberships = Log.membershipsBetween(message, first, message.last)
  const share = bytes * (message.last - first + 1) / (message.last - message.previous.index)
  const log = Log.append(kept, runs, message.last, memberships, share)
  const append = { from: first, to: message.last, runs, batch, memberships }
  const commit = Commit.committedByLeader(state, message.commit, message.last)
  return write(state, conflicts ? { log, commit, truncateAfter: first - 1, append } : { log, commit, append })
}
