/** What is committed, and what a follower takes. */
import type { Row } from "./Mutant.ts"

export const replication: ReadonlyArray<Row> = [
  {
    name: "older-term-commits-by-counting",
    file: "raft/Commit.ts",
    find: "held > commit && held >= since",
    replace: "held > commit",
    removes: "commits by counting in its own term only"
  },
  {
    name: "leader-counts-what-is-not-written",
    file: "raft/Commit.ts",
    find: "Quorum.reachedByOthers(state, durable,",
    replace: "Quorum.reachedByOthers(state, state.log.last,",
    removes: "counts itself by what is on its disk"
  },
  {
    name: "commit-beyond-what-agrees",
    file: "raft/Commit.ts",
    find: "Math.max(state.commit, Math.min(commit, agreed))",
    replace: "Math.max(state.commit, Math.min(commit, state.log.last))",
    removes: "believes a commit index as far as the logs agree"
  },
  {
    name: "commit-falls",
    file: "raft/Commit.ts",
    find: "Math.max(state.commit, Math.min(commit, agreed))",
    replace: "Math.min(commit, agreed)",
    removes: "keeps a commit index that is higher than what it is told"
  },
  {
    name: "append-aba",
    file: "raft/Durability.ts",
    find: "return Math.min(last, kept)",
    replace: "return last",
    removes: "counts as durable only what no truncation on its way can take"
  },
  {
    name: "truncated-entries-stay-durable",
    file: "raft/Durability.ts",
    find: "durable: Math.min(durability.durable, write.keeps)",
    replace: "durable: durability.durable",
    removes: "takes back what was durable when it is truncated"
  },
  {
    name: "acknowledged-before-it-is-written",
    file: "raft/FollowerAppend.ts",
    find: ", Durability.writeCovering(state.durability, match)",
    replace: "",
    removes: "acknowledges entries once they are on the disk"
  },
  {
    name: "entries-stand-on-nothing",
    file: "raft/FollowerAppend.ts",
    find: "Log.holds(following.log, message.previous)",
    replace: "message.previous.index <= following.log.last",
    removes: "compares the term of the entry before"
  },
  {
    name: "committed-entries-are-replaced",
    file: "raft/FollowerAppend.ts",
    find: "if (first <= state.commit)",
    replace: "if (false)",
    removes: "stops when a leader contradicts what is committed"
  },
  {
    name: "truncates-where-nothing-differs",
    file: "raft/FollowerAppend.ts",
    find: "Log.divergence(following.log, boundary.index, message.last, message.runs)",
    replace: "Math.max(message.previous.index, boundary.index) + 1",
    removes: "keeps entries that an overtaken message repeats"
  },
  {
    name: "half-is-a-majority",
    file: "raft/Quorum.ts",
    find: "if (2 * reached > voters.length) highest = value",
    replace: "if (2 * reached >= voters.length) highest = value",
    removes: "needs more than half of an even number"
  },
  {
    name: "quorum-in-any-order",
    file: "raft/Quorum.ts",
    find: "    if (value <= highest) continue\n",
    replace: "",
    removes: "takes the highest value that a majority has reached, in whatever order the voters stand"
  },
  {
    name: "loss-is-taken-for-an-old-refusal",
    file: "raft/Replication.ts",
    find: "reply.accepted ? state : recordLostEntries(state, reply)",
    replace: "state",
    removes: "notices that a follower has lost what it had acknowledged"
  },
  {
    name: "short-cut-onto-another-term",
    file: "raft/FastPath.ts",
    find: "last && previous.term === Log.lastTerm(draft.log)",
    replace: "last",
    removes: "looks at the term of its last entry before it takes what comes right after it",
    test: "packages/raft/test/engine/fastPath.test.ts"
  },
  {
    name: "snapshot-keeps-what-conflicts",
    file: "raft/SnapshotReceiving.ts",
    find: "Log.truncateAfter(state.log, truncateAfter)",
    replace: "state.log",
    removes: "drops the log that a snapshot takes the place of"
  },
  {
    name: "chunk-of-another-snapshot",
    file: "raft/SnapshotReceiving.ts",
    find: "Log.isSameSnapshot(receiving.snapshot, snapshot)",
    replace: "true",
    removes: "tells the chunks of one snapshot from those of another"
  },
  {
    name: "snapshot-restored-before-it-is-written",
    file: "raft/SnapshotReceiving.ts",
    find: "written.write }",
    replace: "0 }",
    removes: "restores a snapshot once it is on the disk"
  },
  {
    name: "membership-of-a-later-index",
    file: "raft/Log.ts",
    find: "membershipAt(log, index)",
    replace: "membership(log)",
    removes: "keeps with a snapshot the membership of its own entry"
  },
  {
    name: "snapshot-of-a-later-state",
    file: "raft/applier.ts",
    find: "Math.min(this.applyLimit, stop ?? this.applyLimit, this",
    replace: "Math.min(this.applyLimit, this",
    removes: "takes a snapshot right after its entry"
  }
]
