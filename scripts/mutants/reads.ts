/** Mutants of read consistency: ReadIndex, leases and stale reads. */
import type { Row } from "./Mutant.ts"

export const reads: ReadonlyArray<Row> = [
  {
    name: "read-before-the-own-term-commits",
    file: "raft/ReadIndex.ts",
    find: "Math.max(CommitNotice.lastAcknowledgeable(state), state.role.since)",
    replace: "CommitNotice.lastAcknowledgeable(state)",
    removes: "never returns a read index below the first entry of its term"
  },
  {
    name: "read-before-its-index-commits",
    file: "raft/ReadIndex.ts",
    find: "confirmed && each.index <= state.commit",
    replace: "confirmed",
    removes: "waits until the read index is committed"
  },
  {
    name: "old-response-confirms-a-new-read",
    file: "raft/ReadIndex.ts",
    find: "Heartbeat.beginRound(state)",
    replace: "state",
    removes: "starts a new heartbeat round for each read"
  },
  {
    name: "read-without-a-round",
    file: "raft/ReadIndex.ts",
    find: "sequence <= confirmed && each.",
    replace: "",
    removes: "confirms its leadership with a quorum"
  },
  {
    name: "any-request-confirms-the-leader",
    file: "raft/ReadIndex.ts",
    find: " && Quorum.isMajority(Log.membership(log), [id, from])",
    replace: "",
    removes: "skips the round for a follower's read only if the two nodes form a quorum",
    test: "packages/raft/test/engine/rules/reads/ReadIndex.test.ts"
  },
  {
    name: "read-before-it-is-applied",
    file: "raft/readQueue.ts",
    find: "(this.isReady(each) ? ready : waiting).push(each)",
    replace: "ready.push(each)",
    removes: "serves a read only once its index is applied",
    test: "packages/raft/test/internal/driver/applier.test.ts"
  },
  {
    name: "lease-during-a-transfer",
    file: "raft/LeaderLease.ts",
    find: "transfer !== undefined || state.",
    replace: "",
    removes: "suspends its lease during a leadership transfer"
  },
  {
    name: "lease-counts-from-the-response",
    file: "raft/LeaderLease.ts",
    find: "rounds.findLast((round) => round.sequence <= confirmed)?.at",
    replace: "state.now",
    removes: "measures a lease from when the heartbeat round was sent"
  },
  {
    name: "lease-without-drift",
    file: "raft/LeaderLease.ts",
    find: "duration * (1 - state.settings.maxClockDrift / 100)",
    replace: "duration",
    removes: "shortens a lease by the maximum clock drift"
  },
  {
    name: "lease-before-the-own-term-commits",
    file: "raft/LeaderLease.ts",
    find: "state.commit < Math.max(since, lease.index)",
    replace: "state.commit < lease.index",
    removes: "has no lease until an entry from its own term is committed"
  },
  {
    name: "hint-overrides-the-promise",
    file: "raft/Election.ts",
    find: "state.heardLeaderAt : Roles.promisedAt(state)",
    replace: "state.heardLeaderAt : Number.NEGATIVE_INFINITY",
    removes: "keeps its lease promise when the leader is reported down",
    test: "packages/raft/test/engine/rules/election/FastFailover.test.ts"
  },
  {
    name: "restart-forgets-the-promise",
    file: "raft/Engine.ts",
    find: "promisedAt: contactAt",
    replace: "promisedAt: Number.NEGATIVE_INFINITY",
    removes: "assumes after a restart that it has promised a lease",
    test: "packages/raft/test/engine/rules/election/FastFailover.test.ts"
  },
  {
    name: "lease-from-a-waived-round",
    file: "raft/LeaderLease.ts",
    find: "sequence: role.sequence, requestedUntil",
    replace: "requestedUntil",
    removes: "derives a lease only from rounds that requested it",
    test: "packages/raft/test/engine/rules/reads/LeaderLease.test.ts"
  },
  {
    name: "old-commit-index-bounds-staleness",
    file: "raft/StaleReads.ts",
    find: "commit && Log.termAt(log, tidings.commit) === tidings.term",
    replace: "commit",
    removes: "bounds staleness only by a commit index from the leader's own term",
    test: "packages/raft/test/engine/rules/reads/StaleReads.test.ts"
  }
]
