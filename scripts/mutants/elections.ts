/** Mutants of leader election: votes, terms and leadership transfer. */
import type { Row } from "./Mutant.ts"

export const elections: ReadonlyArray<Row> = [
  {
    name: "vote-by-length",
    file: "raft/LogPosition.ts",
    find: "term !== own.term ? candidate.term > own.term : candidate.",
    replace: "",
    removes: "compares last terms before log lengths"
  },
  {
    name: "vote-twice",
    file: "raft/Election.ts",
    find: "const free = ",
    replace: "const free = true || ",
    removes: "votes only once per term"
  },
  {
    name: "vote-for-any-log",
    file: "raft/Election.ts",
    find: "const granted = free && ",
    replace: "const granted = free && state.leader === undefined || free && ",
    removes: "votes only for a candidate whose log is up to date"
  },
  {
    name: "vote-despite-a-leader",
    file: "raft/Election.ts",
    find: "state.leader === undefined && !",
    replace: "!",
    removes: "rejects votes in a term that has a known leader"
  },
  {
    name: "vote-is-sent-before-fsync",
    file: "raft/Next.ts",
    find: "Math.max(after, state.durability.hardStateWrite)",
    replace: "after",
    removes: "holds messages until the term and vote are durable"
  },
  {
    name: "own-vote-counts-before-fsync",
    file: "raft/Election.ts",
    find: "const isDurable = ",
    replace: "const isDurable = true || ",
    removes: "counts its own vote only once it is durable"
  },
  {
    name: "vote-is-not-written",
    file: "raft/Election.ts",
    find: "voter, { hardState: true }",
    replace: "voter, {}",
    removes: "persists its vote"
  },
  {
    name: "step-down-forgets-the-vote",
    file: "raft/Roles.ts",
    find: "leader: undefined",
    replace: "leader: undefined, votedFor: undefined",
    removes: "keeps its vote when it steps down within a term"
  },
  {
    name: "vote-of-the-last-term-stays",
    file: "raft/Roles.ts",
    find: ", votedFor: undefined",
    replace: "",
    removes: "resets its vote in a new term"
  },
  {
    name: "older-terms-are-accepted",
    file: "raft/Step.ts",
    find: "const isCurrent = ",
    replace: "const isCurrent = true || ",
    removes: "ignores messages from older terms"
  },
  {
    name: "candidate-disturbs-the-leader",
    file: "raft/Step.ts",
    find: "const isDisruptive = ",
    replace: "const isDisruptive = false && ",
    removes: "ignores candidates while it has an active leader"
  },
  {
    name: "no-check-quorum",
    file: "raft/Heartbeat.ts",
    find: "if (state.now >= quorumDeadline(state))",
    replace: "if (false)",
    removes: "steps down after an election timeout without contact with a quorum"
  },
  {
    name: "learner-starts-an-election",
    file: "raft/Roles.ts",
    find: "isVoter(Log.membership(log), id)",
    replace: "find(Log.membership(log), id) !== undefined",
    removes: "prevents learners from starting elections"
  },
  {
    name: "election-without-committed-entries",
    file: "raft/Roles.ts",
    find: "lacks !== undefined || ",
    replace: "",
    removes: "starts no election while it is missing committed entries"
  },
  {
    name: "transfers-to-any-member",
    file: "raft/Successor.ts",
    find: "\n      && FollowerStatus.obstacleOf(readiness) === undefined",
    replace: "",
    removes: "transfers leadership only to a member that is ready to serve"
  },
  {
    name: "backlogged-node-campaigns-first",
    file: "raft/Successor.ts",
    find: "|| obstacleOf(state) === undefined",
    replace: "|| true",
    removes: "delays its election while it has a backlog to apply"
  },
  {
    name: "no-transfer-cooldown",
    file: "raft/Successor.ts",
    find: "target === undefined || isOnCooldown(state, target)",
    replace: "target === undefined",
    removes: "applies a cooldown to a member that ignored a transfer",
    test: "packages/raft/test/engine/rules/election/Successor.test.ts"
  },
  {
    name: "new-leader-accepts-commands-early",
    file: "raft/Proposing.ts",
    find: "state.applied >= state.role.since && ",
    replace: "",
    removes: "holds commands until a new leader has the current cluster time"
  },
  {
    name: "transfer-never-times-out",
    file: "raft/Proposing.ts",
    find: "now < (transfer.waitsUntil ?? Number.POSITIVE_INFINITY) && ",
    replace: "",
    removes: "accepts commands again if the transfer target does not catch up"
  },
  {
    name: "fast-path-skips-the-term-check",
    file: "raft/FastPath.ts",
    find: "isNext || term !== draft.term || from !== draft.leader",
    replace: "isNext",
    removes: "leaves the fast path for entries from another leader"
  }
]
