/**
 * Writes the reason for each automatic change to the log and the history.
 *
 * The requesting node records the reason before its request, so the record needs no support from the leader, and
 * survives a change of leader. The leader records the outcome, as it does for an operator.
 */
import { Membership } from "effect-raft/engine"
import * as Raft from "effect-raft/Raft"
import { actions } from "effect-raft/shared/MembershipManager"
import { hostOf, predecessorsOf } from "effect-raft/shared/PeerList"
import * as Effect from "effect/Effect"
import type { Replace } from "./peerPlan.ts"

/** The name to which the history attributes automatic changes. */
export const author = "RAFT_AUTO_MEMBERSHIP"

const removedBy = ({ members }: Membership.Membership, change: Replace) =>
  members.map(({ id }) => id).filter((id) => !change.members.some((member) => member.id === id))

const joinReason = (before: Membership.Membership, change: Replace, id: string): string => {
  const removed = removedBy(before, change).join(", ")
  if (removed !== "") {
    return predecessorsOf(change.members, id).length > 0
      ? `${id} asks to remove ${removed}, because that replacement stopped before it had caught up`
      : `${id} asks to replace ${removed}, because that member has the same name and does not respond`
  }
  return Membership.isMember(before, id)
    ? `${id} asks to store its address and its RAFT_PEERS, because the membership lacks the current values`
    : `${id} asks to join as a learner, because it has started and no member has its name`
}

const resizeReason = (before: Membership.Membership, change: Replace, id: string): string => {
  const removed = removedBy(before, change)
  const promoted = change.voters.filter((each) => !before.voters.includes(each))
  const demoted = before.voters.filter((each) => !change.voters.includes(each) && !removed.includes(each))
  const clause = (verb: string, ids: ReadonlyArray<string>, why: string) =>
    ids.length === 0 ? [] : [`to ${verb} ${ids.join(", ")}, because ${why}`]
  const clauses = [
    ...clause("promote", promoted, "each is listed in RAFT_PEERS, and all nodes of that list respond"),
    ...clause("demote", demoted, "each is absent from a RAFT_PEERS whose nodes all respond"),
    ...clause("remove", removed, "each is silent, and in no responding member's RAFT_PEERS")
  ]
  return `${id} asks ${clauses.join("; and ")}`
}

/** One replacement is an accident. A node that returns with its old volume is not a new disk. */
const volumeWarning = ({ members, removed = [] }: Membership.Membership, id: string): string | undefined => {
  const name = hostOf(id)
  const disks = [...removed, ...members].map((each) => each.id).filter((each) => hostOf(each) === name)
  if (disks.length < 2 || disks.includes(id) || predecessorsOf(members, id).length === 0) return undefined
  return `${name} has started without its data ${disks.length} times, so its volume may be missing. ` +
    "Check that its data directory is on a persistent volume. If a majority restarts like this, the quorum is lost"
}

/** Logs and records a message, unless a previous attempt at the same change has done so. */
const record = Effect.fnUntraced(function*(id: string, reason: string, warning?: string) {
  const message = warning === undefined ? reason : `${reason}. It is a repeated replacement: check its volume`
  const last = (yield* Raft.history).findLast(({ node }) => node === id)
  // The history truncates long messages.
  if (last !== undefined && message.startsWith(last.message)) return
  yield* actions.find(yield* Raft.Raft)?.recordChange(message, author) ?? Effect.void
  yield* Effect.annotateLogs(Effect.logInfo(reason), { node: id })
  if (warning !== undefined) yield* Effect.annotateLogs(Effect.logWarning(warning), { node: id })
})

/** Reports that the node `id` is about to request its own place. */
export const join = (before: Membership.Membership, change: Replace, id: string) =>
  record(id, joinReason(before, change, id), volumeWarning(before, id))

/** Reports a change of the voters, and makes it on this node, which is the leader. */
export const resize = Effect.fnUntraced(function*(before: Membership.Membership, change: Replace, expected: number) {
  const raft = yield* Raft.Raft
  const { id } = yield* raft.status
  yield* record(id, resizeReason(before, change, id))
  yield* (actions.find(raft) ?? raft).changeMembership(change, { expected }, author)
})
