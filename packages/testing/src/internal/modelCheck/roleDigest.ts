/**
 * The part of `Canonical` for the roles of nodes, and for open requests.
 */
import type { Membership, Progress, State } from "effect-raft/engine"
import * as Digest from "./digest.ts"
import * as Symmetry from "./symmetry.ts"

const roles: ReadonlyArray<State.Role["_tag"]> = ["Follower", "PreCandidate", "Candidate", "Leader"]
const changes: ReadonlyArray<Membership.Change["_tag"]> = [
  "AddVoter",
  "AddLearner",
  "Promote",
  "Demote",
  "Remove",
  "Replace"
]

const putMember = (
  digest: Digest.Digest,
  naming: Symmetry.Symmetry,
  { term }: State.State,
  progress: Progress.Progress
): void => {
  const { acknowledged, incarnation, match, matchedIn, mode, next, round, sending } = progress
  const { readiness = 0, servedUntil, told, toldCommit, waiting } = progress
  Digest.put(digest, (match * 64 + next) * 16 + mode.length)
  Digest.put(digest, (waiting ? 1 : 0) * 64 + toldCommit)
  Digest.put(digest, readiness)
  Digest.put(digest, Symmetry.since(naming, progress.heardAt))
  Digest.put(digest, Symmetry.roundsAgo(naming, term, acknowledged) * 64 + Symmetry.roundsAgo(naming, term, told))
  if (servedUntil !== undefined) {
    Digest.put(digest, servedUntil === Number.POSITIVE_INFINITY ? 99 : Symmetry.since(naming, servedUntil, 0))
  }
  // The round of an acknowledgement matters only if a disk has lost entries without a trace.
  if (naming.cluster.history.torn.has(progress.id)) Digest.put(digest, Symmetry.roundsAgo(naming, term, matchedIn))
  if (incarnation !== undefined) Digest.put(digest, Symmetry.diskOf(naming, progress.id, incarnation))
  if (round !== undefined) Digest.put(digest, round.goal * 64 + Symmetry.since(naming, round.since))
  if (sending !== undefined) {
    const { index, isProbing, movedAt, received, sentIn, stored } = sending
    Digest.put(digest, (index * 64 + sending.next) * 64 + received)
    Digest.put(digest, stored * 64 + (isProbing ? 1 : 0))
    Digest.put(
      digest,
      Symmetry.since(naming, movedAt, 9) * 64 + (sentIn === 0 ? 63 : Symmetry.roundsAgo(naming, term, sentIn))
    )
  }
}

const targetOf = (naming: Symmetry.Symmetry, change: Membership.Change): number => {
  if ("member" in change) return Symmetry.nameOf(naming, change.member.id)
  return "id" in change ? Symmetry.nameOf(naming, change.id) : Symmetry.setOf(naming, change.voters)
}

const putChange = (
  digest: Digest.Digest,
  naming: Symmetry.Symmetry,
  pending: State.PendingChange | undefined
): void => {
  if (pending === undefined) return Digest.put(digest, 0)
  Digest.put(digest, changes.indexOf(pending.change._tag) + 1)
  Digest.put(digest, targetOf(naming, pending.change))
}

const putLeader = (digest: Digest.Digest, naming: Symmetry.Symmetry, state: State.State, role: State.Leader): void => {
  const { history } = naming.cluster
  const ago = (sequence: number) => Symmetry.roundsAgo(naming, state.term, sequence)
  Digest.put(digest, role.since * 64 + Symmetry.since(naming, role.heartbeatDeadline, 0))
  const members = Digest.nothing()
  for (const progress of role.progress) {
    const each = Digest.make()
    Digest.put(each, Symmetry.nameOf(naming, progress.id))
    putMember(each, naming, state, progress)
    Digest.gather(members, each)
  }
  Digest.putAll(digest, members)
  for (const { asker, index, read, sequence } of role.reads) {
    Digest.put(digest, (index * 64 + ago(sequence)) * 32 + Symmetry.nameOf(naming, asker?.id))
    Digest.put(digest, (history.reads.get(read) ?? -1) * 64 + (naming.rounds.get(asker?.round ?? 0) ?? 0))
  }
  for (const { at, sequence } of role.rounds) Digest.put(digest, ago(sequence) * 64 + Symmetry.since(naming, at))
  // Rounds that all members have acknowledged are equivalent.
  const oldest = Math.max(0, ...role.progress.map(({ acknowledged }) => ago(acknowledged)))
  Digest.put(digest, Math.min(ago(role.lease.sequence), oldest) * 64 + role.lease.index)
  putChange(digest, naming, role.change)
  putChange(digest, naming, role.wanted)
}

/** Adds the role of a node, and the reads and the transfer that it waits for. */
export const putRole = (digest: Digest.Digest, naming: Symmetry.Symmetry, state: State.State): void => {
  const { forwarded, role, transfer } = state
  Digest.put(digest, roles.indexOf(role._tag))
  if (role._tag === "PreCandidate" || role._tag === "Candidate") {
    Digest.put(digest, Symmetry.setOf(naming, role.granted))
  }
  if (role._tag === "Leader") putLeader(digest, naming, state, role)
  for (const { asked, isLease, read, round } of forwarded) {
    Digest.put(digest, (naming.rounds.get(round) ?? 0) * 2 + (isLease ? 1 : 0))
    Digest.put(digest, naming.cluster.history.reads.get(read) ?? -1)
    Digest.put(digest, asked === undefined ? 0 : Symmetry.nameOf(naming, asked.leader) * 64 + asked.term)
    if (asked !== undefined) Digest.put(digest, Symmetry.since(naming, asked.at))
  }
  if (transfer === undefined) return
  const { deadline, isAsked, leadsUntil = deadline, term, to, waitsUntil = deadline } = transfer
  Digest.put(digest, Symmetry.nameOf(naming, to) * 64 + term)
  Digest.put(digest, Symmetry.since(naming, deadline, 0) * 2 + (isAsked ? 1 : 0))
  Digest.put(digest, Symmetry.since(naming, leadsUntil, 0) * 64 + Symmetry.since(naming, waitsUntil, 0))
}

/** Adds the open requests of operators. */
export const putWishes = (sum: Digest.Digest, naming: Symmetry.Symmetry): void => {
  const { changes: { open }, snapshots } = naming.cluster.history
  for (const { _tag, of } of open.values()) {
    const each = Digest.make()
    Digest.put(each, _tag.length * 32 + Symmetry.nameOf(naming, of))
    Digest.gather(sum, each)
  }
  for (const of of snapshots.open.values()) {
    const each = Digest.make()
    Digest.put(each, Symmetry.nameOf(naming, of))
    Digest.gather(sum, each)
  }
}
