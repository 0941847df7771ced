/** Who may lead: votes, terms and elections. */
import type { Row } from "./Mutant.ts"

export const elections: ReadonlyArray<Row> = [
  {
    name: "vote-by-length",
    file: "raft/LogPosition.ts",
    find: "term !== own.term ? candidate.term > own.term : candidate.",
    replace: "",
    removes: "compares last terms before lengths"
  },
  {
    name: "vote-twice",
    file: "raft/Election.ts",
    find: "const free = ",
    replace: "const free = true || ",
    removes: "votes only once in a term"
  },
  {
    name: "vote-for-any-log",
    file: "raft/Election.ts",
    find: "const granted = free && ",
    replace: "const granted = free && state.leader === undefined || free && ",
    removes: "looks at the candidate's log"
  },
  {
    name: "vote-beside-the-leader",
    file: "raft/Election.ts",
    find: "state.leader === undefined && !",
    replace: "!",
    removes: "refuses its vote in a term whose leader it knows"
  },
  {
    name: "vote-is-said-before-it-is-written",
    file: "raft/Next.ts",
    find: "Math.max(after, state.durability.hardStateWrite)",
    replace: "after",
    removes: "holds messages back until the term and the vote are on the disk"
  },
  {
    name: "own-vote-counts-before-it-is-written",
    file: "raft/Election.ts",
    find: "const isDurable = ",
    replace: "const isDurable = true || ",
    removes: "waits for its own vote to be on the disk"
  },
  {
    name: "vote-is-not-written",
    file: "raft/Election.ts",
    find: "voter, { hardState: true }",
    replace: "voter, {}",
    removes: "writes down its vote"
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
    removes: "is free to vote in a new term"
  },
  {
    name: "older-terms-are-heard",
    file: "raft/Step.ts",
    find: "const isCurrent = ",
    replace: "const isCurrent = true || ",
    removes: "ignores messages of older terms"
  },
  {
    name: "candidate-disturbs-the-leader",
    file: "raft/Step.ts",
    find: "const isDisruptive = ",
    replace: "const isDisruptive = false && ",
    removes: "ignores candidates while it hears the leader"
  },
  {
    name: "no-check-quorum",
    file: "raft/Heartbeat.ts",
    find: "if (state.now >= quorumDeadline(state))",
    replace: "if (false)",
    removes: "steps down when no majority was heard for an election timeout"
  },
  {
    name: "who-may-not-vote-stands",
    file: "raft/Roles.ts",
    find: "isVoter(Log.membership(log), id)",
    replace: "find(Log.membership(log), id) !== undefined",
    removes: "keeps learners out of elections"
  },
  {
    name: "stands-without-what-is-committed",
    file: "raft/Roles.ts",
    find: "lacks !== undefined || ",
    replace: "",
    removes: "stays out of elections while it lacks what it knows to be committed"
  },
  {
    name: "hands-over-to-any-member",
    file: "raft/Successor.ts",
    find: "\n      && FollowerStatus.obstacleOf(readiness) === undefined",
    replace: "",
    removes: "hands over only to a member that could answer"
  },
  {
    name: "stands-before-better-nodes",
    file: "raft/Successor.ts",
    find: "|| obstacleOf(state) === undefined",
    replace: "|| true",
    removes: "lets others stand first while it has its log to apply"
  },
  {
    name: "asks-a-silent-member-for-ever",
    file: "raft/Successor.ts",
    find: "target === undefined || isOnCooldown(state, target)",
    replace: "target === undefined",
    removes: "leaves a member in peace that has ignored its request to take over",
    test: "packages/raft/test/engine/successor.test.ts"
  },
  {
    name: "new-leader-takes-commands-at-once",
    file: "raft/Proposing.ts",
    find: "state.applied >= state.role.since && ",
    replace: "",
    removes: "keeps commands until it knows what time it is in the cluster"
  },
  {
    name: "waits-for-a-successor-for-ever",
    file: "raft/Proposing.ts",
    find: "now < (transfer.waitsUntil ?? Number.POSITIVE_INFINITY) && ",
    replace: "",
    removes: "takes commands again when its successor does not catch up"
  },
  {
    name: "short-cut-past-the-term-rule",
    file: "raft/FastPath.ts",
    find: "isNext || term !== draft.term || from !== draft.leader",
    replace: "isNext",
    removes: "leaves entries of another leader to the rules"
  }
]
