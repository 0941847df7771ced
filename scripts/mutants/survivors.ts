/** Mutants of the rules that keep acknowledged commands beside a witness, and after a restart on an older volume. */
import type { Row } from "./Mutant.ts"

export const survivors: ReadonlyArray<Row> = [
  {
    name: "witness-gets-ahead",
    file: "raft/SuccessorsFirst.ts",
    find: ", ...successors(state).map(({ match }) => Math.max(state.commit, match))",
    replace: "",
    removes: "holds an entry back from a witness until the followers have it"
  },
  {
    name: "witness-waits-for-one-follower",
    file: "raft/SuccessorsFirst.ts",
    find: "...successors(state).map(",
    replace: "...successors(state).slice(0, 1).map(",
    removes: "holds an entry back until every follower that keeps up has it"
  },
  {
    name: "witness-ignores-outgoing-voters",
    file: "raft/SuccessorsFirst.ts",
    find: "Membership.isElectable(Log.membership(log), each.id)",
    replace: "Log.membership(log).voters.includes(each.id) && Membership.mayLead(Log.membership(log), each.id)",
    removes: "counts an outgoing voter as a successor"
  },
  {
    name: "witness-waits-for-ever",
    file: "raft/SuccessorsFirst.ts",
    find: "Progress.keepsUp(each, now, settings.electionTimeout)",
    replace: "each.pace !== undefined",
    removes: "stops waiting for a follower that is an election timeout behind"
  },
  {
    name: "witness-waits-for-a-heartbeat",
    file: "raft/WakeUp.ts",
    find: ", SuccessorsFirst.deadline(state)",
    replace: "",
    removes: "wakes the leader when a follower stops keeping up"
  },
  {
    name: "witness-ignores-the-hint",
    file: "raft/SuccessorsFirst.ts",
    find: "({ ...progress, pace: undefined })",
    replace: "progress",
    removes: "stops waiting for a follower that is reported down"
  },
  {
    name: "new-leader-has-no-successors",
    file: "raft/SuccessorsFirst.ts",
    find: "id === predecessor ?",
    replace: "true ?",
    removes: "waits for a follower that has not responded to a new leader"
  },
  {
    name: "new-leader-awaits-the-failed-one",
    file: "raft/SuccessorsFirst.ts",
    find: "id === predecessor ?",
    replace: "false ?",
    removes: "does not wait for the leader that failed"
  },
  {
    name: "transfer-presumes-a-failure",
    file: "raft/Election.ts",
    find: "Roles.awaitLeader({ ...state, predecessor: undefined })",
    replace: "Roles.awaitLeader(state)",
    removes: "waits for the leader that transferred leadership"
  },
  {
    name: "candidate-ignores-the-hint",
    file: "raft/SuccessorsFirst.ts",
    find: "{ ...state, predecessor: peer }",
    replace: "state",
    removes: "does not wait for a leader that shut down during the election"
  },
  {
    name: "restart-accepts-no-veto",
    file: "raft/PreVoteVeto.ts",
    find: " || defersAfterRestart(state)",
    replace: "",
    removes: "lets a voter with a longer log win after a restart"
  },
  {
    name: "veto-never-ends",
    file: "raft/PreVoteVeto.ts",
    find: "state.now + 2 * (high + lastRank * perRank)",
    replace: "Number.POSITIVE_INFINITY",
    removes: "ends the veto after two rounds of election timers"
  },
  {
    name: "veto-ignores-priorities",
    file: "raft/PreVoteVeto.ts",
    find: "2 * (high + lastRank * perRank)",
    replace: "2 * high",
    removes: "extends the veto for a voter with a low priority"
  },
  {
    name: "witness-has-a-veto",
    file: "raft/PreVoteVeto.ts",
    find: "Membership.isElectable(Log.membership(state.log), id)",
    replace: "true",
    removes: "ignores a member that cannot lead after a restart"
  },
  {
    name: "veto-outlasts-a-leader",
    file: "raft/Roles.ts",
    find: "    defersUntil: undefined,\n",
    replace: "",
    removes: "ends the veto when the node meets a leader"
  },
  {
    name: "stop-is-not-reported",
    file: "raft/MemoryNetwork.ts",
    find: "if (this.links.passes(node.id, id)) other",
    replace: "if (false) other",
    removes: "reports a node that has left the network as down"
  },
  {
    name: "priority-0-leader-counts-its-disk",
    file: "raft/SuccessorsFirst.ts",
    find: "(voter) => Membership.mayLead(",
    replace: "(voter) => voter === id || Membership.mayLead(",
    removes: "commits under a leader with priority 0 only what an electable voter has"
  }
]
