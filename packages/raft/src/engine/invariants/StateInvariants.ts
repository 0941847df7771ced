/** What must hold of every state. */
import * as Log from "../data/Log.ts"
import { isLeader, type State } from "../data/State.ts"
import * as Roles from "../rules/election/Roles.ts"
import * as LogRepair from "../rules/replication/LogRepair.ts"

/** Sentences that must hold, each with the test of it. */
export type Sentences<Subject> = Readonly<Record<string, (subject: Subject) => boolean>>

export const ofState: Sentences<State> = {
  "the log holds no term beyond the current one": (state) => Log.lastTerm(state.log) <= state.term,
  "the last entry of a leader's log is of its own term": (state) =>
    !isLeader(state) || Log.lastTerm(state.log) === state.term,
  "what is committed is in the log": ({ commit, log }) => log.boundary.index <= commit && commit <= log.last,
  "what is durable is in the log": ({ durability, log }) => durability.durable <= log.last,
  "dispatched entries are committed, and applied entries were dispatched": ({ applied, commit, handed }) =>
    applied <= handed && handed <= commit,
  "the snapshot covers all entries that the log no longer holds, and only committed ones": (
    { commit, log, snapshot }
  ) => log.boundary.index <= snapshot.index && snapshot.index <= commit,
  "a proposal waits only while nothing is committed at its index": ({ commit, waiters }) =>
    waiters.every((waiter) => waiter.from > commit && waiter.from <= waiter.to),
  "writes complete in order": ({ durability: { hardStateWrite, issued, pending, persisted } }) =>
    persisted <= issued && hardStateWrite <= issued && pending.length === issued - persisted
    && pending.every((each, place) => each.write === persisted + place + 1),
  "a member's match index is at most the end of the leader's log, and below its next index": (state) =>
    !isLeader(state) ||
    state.role.progress.every(({ match, next }) =>
      match <= state.log.last && match < next && next <= state.log.last + 1
    ),
  "a member has received no more of a snapshot than was sent, and stored no more than it received": (state) =>
    !isLeader(state) ||
    state.role.progress.every(({ mode, sending }) =>
      (mode === "snapshot") === (sending !== undefined)
      && (sending === undefined || (sending.stored <= sending.received && sending.received <= sending.next))
    ),
  "a read waits for a heartbeat round that has begun, and for an entry of the leader's own term": (state) =>
    !isLeader(state) ||
    state.role.reads.every(({ index, sequence }) =>
      state.role._tag === "Leader" && sequence <= state.role.sequence && index >= state.role.since
    ),
  "a candidate or leader voted for itself": ({ id, role, votedFor }) =>
    (role._tag !== "Candidate" && role._tag !== "Leader") || votedFor === id,
  "a node knows itself as leader exactly when it leads": ({ id, leader, role }) =>
    (leader === id) === (role._tag === "Leader"),
  "a node that may not stand is no candidate": (state) =>
    state.role._tag === "Follower" || state.role._tag === "Leader" || Roles.mayStand(state),
  "a node without an entry of the current epoch is no candidate": (state) =>
    state.role._tag === "Follower" || !Roles.isFenced(state),
  "a node under repair is no candidate": (state) =>
    !LogRepair.isRepairing(state) || (state.role._tag !== "PreCandidate" && state.role._tag !== "Candidate"),
  "memberships are in the log, in order": ({ log }) =>
    log.memberships.every(({ index }, place) =>
      index > (log.memberships[place - 1]?.index ?? log.boundary.index) && index <= log.last
    ),
  "a node receives no more of a snapshot than its size": ({ receiving }) =>
    receiving === undefined || receiving.received <= receiving.snapshot.size
}
