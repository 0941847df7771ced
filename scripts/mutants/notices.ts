/** Mutants of commit notices, and of the readers that must cover a vouched entry. */
import type { Row } from "./Mutant.ts"

export const notices: ReadonlyArray<Row> = [
  {
    name: "vouches-before-its-own-write",
    file: "raft/CommitNotice.ts",
    find: "? state.durability.durable : 0",
    replace: "? state.log.last : 0",
    removes: "vouches only for entries on its own disk"
  },
  {
    name: "vouches-among-five-voters",
    file: "raft/CommitNotice.ts",
    find: "voters.length <= 3 && ",
    replace: "",
    removes: "vouches only if two nodes form a quorum"
  },
  {
    name: "vouches-before-the-own-term-commits",
    file: "raft/CommitNotice.ts",
    find: "Math.max(role.since, Log.membershipIndex(log))",
    replace: "Log.membershipIndex(log)",
    removes: "vouches only after it has committed an entry of its term"
  },
  {
    name: "vouches-to-a-learner",
    file: "raft/CommitNotice.ts",
    find: "Membership.isVoter(membership, id) && ",
    replace: "",
    removes: "vouches only to voters"
  },
  {
    name: "vouches-beside-lease-reads",
    file: "raft/CommitNotice.ts",
    find: " && !LeaderLease.isRequested(state)",
    replace: "",
    removes: "vouches for nothing while lease reads are in use"
  },
  {
    name: "vouches-beside-an-overdue-entry",
    file: "raft/CommitNotice.ts",
    find: " && !isOverdue(state)",
    replace: "",
    removes: "stops vouching while a vouched entry is overdue",
    test: "packages/raft/test/engine/rules/replication/CommitNotice.test.ts"
  },
  {
    name: "notice-commits-before-the-write",
    file: "raft/CommitNotice.ts",
    find: "Math.min(noticed.index, durability.durable)",
    replace: "noticed.index",
    removes: "commits a noticed entry only once it is durable"
  },
  {
    name: "notice-outlives-its-term",
    file: "raft/CommitNotice.ts",
    find: " && noticed.term === term",
    replace: "",
    removes: "ignores a notice from an earlier term"
  },
  {
    name: "overtaking-notice-is-dropped",
    file: "raft/FollowerAppend.ts",
    find: "{ ...following, noticed: CommitNotice.noticedAfter(following, message) }",
    replace: "following",
    removes: "keeps a notice that arrives before its entry"
  },
  {
    name: "slow-follower-waits-for-its-disk",
    file: "raft/CommitNotice.ts",
    find: "each.match < settled && ",
    replace: "false && ",
    removes: "announces the commit to a follower that is still writing a vouched entry"
  },
  {
    name: "read-index-lacks-a-vouched-entry",
    file: "raft/ReadIndex.ts",
    find: "CommitNotice.lastAcknowledgeable(state)",
    replace: "state.commit",
    removes: "makes reads wait for vouched entries"
  },
  {
    name: "leader-is-fresh-without-a-vouched-entry",
    file: "raft/StaleReads.ts",
    find: "Math.min(confirmedAt, CommitNotice.completeUntil(state))",
    replace: "confirmedAt",
    removes: "ages the leader's data while a vouched entry is uncommitted",
    test: "packages/raft/test/engine/rules/replication/CommitNotice.test.ts"
  },
  {
    name: "follower-is-fresh-without-a-vouched-entry",
    file: "raft/CommitNotice.ts",
    find: "isOverdue(state) ? 0 : state.commit",
    replace: "state.commit",
    removes: "withholds the commit index while a vouched entry is overdue"
  },
  {
    name: "notice-to-an-older-release",
    file: "raft/CommitNotice.ts",
    find: " && each.takesNotices === true",
    replace: "",
    removes: "sends notices only to members that advertise them",
    test: "packages/raft/test/Raft/Raft.notices.test.ts"
  },
  {
    name: "notice-to-a-polled-peer",
    file: "raft/peerHandshake.ts",
    find: "{ ...readerOf(peer), takesNotices: undefined }",
    replace: "readerOf(peer)",
    removes: "sends no notices on a transport that reports a rollback late",
    test: "packages/raft/test/Raft/Raft.notices.test.ts"
  },
  {
    name: "older-operator-gets-a-lagging-commit",
    file: "raft/coveringStatus.ts",
    find: "commit >= index || ",
    replace: "commit >= 0 || ",
    removes: "gives an operator of 0.13.0 a commit index that covers acknowledged commands",
    test: "packages/raft/test/Raft/Raft.notices.test.ts"
  },
  {
    name: "backup-lacks-a-vouched-entry",
    file: "cli/snapshot.ts",
    find: "commit >= first.last || term",
    replace: "commit > first.commit || term",
    removes: "makes a backup wait until the leader has committed its whole log"
  },
  {
    name: "snapshot-lacks-a-vouched-entry",
    file: "raft/awaitAcknowledged.ts",
    find: "state.handed >= index",
    replace: "true",
    removes: "makes a leader's snapshot cover acknowledged commands",
    test: "packages/raft/test/Raft/Raft.notices.test.ts"
  },
  {
    name: "snapshot-waits-for-a-quorum",
    file: "raft/awaitAcknowledged.ts",
    find: " || !isLeader(state)",
    replace: "",
    removes: "takes a snapshot once the leader has stepped down",
    test: "packages/raft/test/Raft/Raft.notices.test.ts"
  }
]
