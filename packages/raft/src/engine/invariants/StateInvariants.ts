/** The invariants of a single state. */
import * as Log from "../data/Log.ts"
import { isLeader, type State } from "../data/State.ts"
import * as Roles from "../rules/election/Roles.ts"
import * as LogRepair from "../rules/replication/LogRepair.ts"

/** Invariants, as predicates keyed by the statement that they assert. */
export type InvariantSet<Subject> = Readonly<Record<string, (subject: Subject) => boolean>>

/** The invariants of every state, keyed by name. */
export const ofState: InvariantSet<State> = {
  "no log entry has a term above the current term": (state) => Log.lastTerm(state.log) <= state.term,
  "a leader's last entry is from its own term": (state) => !isLeader(state) || Log.lastTerm(state.log) === state.term,
  "the commit index is within the log": ({ commit, log }) => log.boundary.index <= commit && commit <= log.last,
  "the durable index is within the log": ({ durability, log }) => durability.durable <= log.last,
  "dispatched entries are committed, and applied entries were dispatched": ({ applied, commit, handed }) =>
    applied <= handed && handed <= commit,
  "the snapshot covers all compacted entries and only committed entries": (
    { commit, log, snapshot }
  ) => log.boundary.index <= snapshot.index && snapshot.index <= commit,
  "a proposal is pending only while its index is uncommitted": ({ commit, waiters }) =>
    waiters.every((waiter) => waiter.from > commit && waiter.from <= waiter.to),
  "writes complete in order": ({ durability: { hardStateWrite, issued, pending, persisted } }) =>
    persisted <= issued && hardStateWrite <= issued && pending.length === issued - persisted
    && pending.every((each, i) => each.write === persisted + i + 1),
  "a member's match index is within the leader's log and below its next index": (state) =>
    !isLeader(state) ||
    state.role.progress.every(({ match, next }) =>
      match <= state.log.last && match < next && next <= state.log.last + 1
    ),
  "snapshot bytes stored by a member never exceed bytes received, which never exceed bytes sent": (state) =>
    !isLeader(state) ||
    state.role.progress.every(({ mode, sending }) =>
      (mode === "snapshot") === (sending !== undefined)
      && (sending === undefined || (sending.stored <= sending.received && sending.received <= sending.next))
    ),
  "a pending read waits for a started heartbeat round and an entry from the leader's own term": (state) =>
    !isLeader(state) ||
    state.role.reads.every(({ index, sequence }) =>
      state.role._tag === "Leader" && sequence <= state.role.sequence && index >= state.role.since
    ),
  "a candidate or leader voted for itself": ({ id, role, votedFor }) =>
    (role._tag !== "Candidate" && role._tag !== "Leader") || votedFor === id,
  "a node records itself as the leader exactly when it has the leader role": ({ id, leader, role }) =>
    (leader === id) === (role._tag === "Leader"),
  "an ineligible node is not a candidate": (state) =>
    state.role._tag === "Follower" || state.role._tag === "Leader" || Roles.mayStartElection(state),
  "a node without an entry from the current epoch is not a candidate": (state) =>
    state.role._tag === "Follower" || !Roles.isFenced(state),
  "a node under repair is not a candidate": (state) =>
    !LogRepair.isRepairing(state) || (state.role._tag !== "PreCandidate" && state.role._tag !== "Candidate"),
  "membership entries are within the log and in order": ({ log }) =>
    log.memberships.every(({ index }, i) =>
      index > (log.memberships[i - 1]?.index ?? log.boundary.index) && index <= log.last
    ),
  "received snapshot bytes never exceed the snapshot size": ({ receiving }) =>
    receiving === undefined || receiving.received <= receiving.snapshot.size
}
