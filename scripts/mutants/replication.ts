/** Mutants of log replication, commitment and snapshots. */
import type { Row } from "./Mutant.ts"

export const replication: ReadonlyArray<Row> = [
  {
    name: "slow-follower-loses-its-entries",
    file: "raft/Compaction.ts",
    find: "settings.keepsSnapshotSize === true &&",
    replace: "settings.keepsSnapshotSize === false &&",
    removes: "keeps the entries that a slow follower needs after a snapshot transfer",
    test: "packages/raft/test/Raft/Raft.slowFollower.test.ts"
  },
  {
    name: "older-term-commits-by-counting",
    file: "raft/Commit.ts",
    find: "held > commit && held >= since",
    replace: "held > commit",
    removes: "commits by counting replicas only for entries from its own term"
  },
  {
    name: "leader-counts-what-is-not-written",
    file: "raft/Commit.ts",
    find: "Quorum.reachedByOthers(state, durable,",
    replace: "Quorum.reachedByOthers(state, state.log.last,",
    removes: "counts itself towards a quorum only for durable entries"
  },
  {
    name: "commit-beyond-what-agrees",
    file: "raft/Commit.ts",
    find: "Math.max(state.commit, Math.min(commit, agreed))",
    replace: "Math.max(state.commit, Math.min(commit, state.log.last))",
    removes: "accepts a commit index only as far as the logs match"
  },
  {
    name: "commit-falls",
    file: "raft/Commit.ts",
    find: "Math.max(state.commit, Math.min(commit, agreed))",
    replace: "Math.min(commit, agreed)",
    removes: "never decreases its commit index"
  },
  {
    name: "append-aba",
    file: "raft/Durability.ts",
    find: "return Math.min(last, kept)",
    replace: "return last",
    removes: "does not count entries as durable if an in-flight truncation removes them"
  },
  {
    name: "truncated-entries-stay-durable",
    file: "raft/Durability.ts",
    find: "durable: Math.min(durability.durable, write.keeps)",
    replace: "durable: durability.durable",
    removes: "lowers the durable index on truncation"
  },
  {
    name: "acknowledged-before-fsync",
    file: "raft/FollowerAppend.ts",
    find: ", Durability.writeCovering(state.durability, match)",
    replace: "",
    removes: "acknowledges entries only once they are durable"
  },
  {
    name: "no-log-matching-check",
    file: "raft/FollowerAppend.ts",
    find: "Log.holds(following.log, message.previous)",
    replace: "message.previous.index <= following.log.last",
    removes: "checks the term of the previous entry"
  },
  {
    name: "committed-entries-are-replaced",
    file: "raft/FollowerAppend.ts",
    find: "if (first <= state.commit)",
    replace: "if (false)",
    removes: "stops if a leader conflicts with a committed entry"
  },
  {
    name: "truncates-where-nothing-differs",
    file: "raft/FollowerAppend.ts",
    find: "Log.divergence(following.log, boundary.index, message.last, message.runs)",
    replace: "Math.max(message.previous.index, boundary.index) + 1",
    removes: "does not truncate on a reordered message with matching entries"
  },
  {
    name: "half-is-a-majority",
    file: "raft/Quorum.ts",
    find: "if (2 * reached > voters.length) highest = value",
    replace: "if (2 * reached >= voters.length) highest = value",
    removes: "requires more than half of an even number of voters"
  },
  {
    name: "quorum-in-any-order",
    file: "raft/Quorum.ts",
    find: "    if (value <= highest) continue\n",
    replace: "",
    removes: "finds the highest value that a quorum has reached, in any order of voters"
  },
  {
    name: "loss-is-mistaken-for-an-old-rejection",
    file: "raft/Replication.ts",
    find: "reply.accepted ? state : recordLostEntries(state, reply)",
    replace: "state",
    removes: "detects that a follower has lost acknowledged entries"
  },
  {
    name: "fast-path-appends-onto-another-term",
    file: "raft/FastPath.ts",
    find: "last && previous.term === Log.lastTerm(draft.log)",
    replace: "last",
    removes: "checks the term of its last entry before appending on the fast path",
    test: "packages/raft/test/engine/FastPath.search.test.ts"
  },
  {
    name: "snapshot-keeps-what-conflicts",
    file: "raft/SnapshotReceiving.ts",
    find: "Log.truncateAfter(state.log, truncateAfter)",
    replace: "state.log",
    removes: "discards log entries that conflict with an installed snapshot"
  },
  {
    name: "chunk-of-another-snapshot",
    file: "raft/SnapshotReceiving.ts",
    find: "Log.isSameSnapshot(receiving.snapshot, snapshot)",
    replace: "true",
    removes: "does not mix chunks of different snapshots"
  },
  {
    name: "snapshot-restored-before-fsync",
    file: "raft/SnapshotReceiving.ts",
    find: "written.write }",
    replace: "0 }",
    removes: "restores a snapshot only once it is durable"
  },
  {
    name: "membership-of-a-later-index",
    file: "raft/Log.ts",
    find: "membershipAt(log, index)",
    replace: "membership(log)",
    removes: "stores the membership as of the snapshot's index"
  },
  {
    name: "snapshot-of-a-later-state",
    file: "raft/applier.ts",
    find: "Math.min(this.applyLimit, stop ?? this.applyLimit, quarantine",
    replace: "Math.min(this.applyLimit, quarantine",
    removes: "takes a snapshot at exactly the requested index"
  }
]
