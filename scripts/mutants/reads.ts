/** What a read may answer. */
import type { Row } from "./Mutant.ts"

export const reads: ReadonlyArray<Row> = [
  {
    name: "read-before-the-own-term-commits",
    file: "raft/ReadIndex.ts",
    find: "Math.max(commit, role.since)",
    replace: "commit",
    removes: "answers no read below the first entry of its own term"
  },
  {
    name: "read-before-its-index-commits",
    file: "raft/ReadIndex.ts",
    find: "confirmed && each.index <= state.commit",
    replace: "confirmed",
    removes: "waits until what a read must see is committed"
  },
  {
    name: "old-answer-confirms-a-new-read",
    file: "raft/ReadIndex.ts",
    find: "Heartbeat.beginRound(state)",
    replace: "state",
    removes: "begins a round of its own for each read"
  },
  {
    name: "read-without-a-round",
    file: "raft/ReadIndex.ts",
    find: "sequence <= confirmed && each.",
    replace: "",
    removes: "asks the others whether it still leads"
  },
  {
    name: "read-before-it-is-applied",
    file: "raft/applier.ts",
    find: "const ready = this.pendingReads.filter(this.isReady)",
    replace: "const ready = this.pendingReads",
    removes: "answers a read once its index is applied"
  },
  {
    name: "lease-while-leadership-is-handed-over",
    file: "raft/LeaderLease.ts",
    find: "transfer !== undefined || state.",
    replace: "",
    removes: "has no lease while leadership is handed over"
  },
  {
    name: "lease-counts-from-the-answer",
    file: "raft/LeaderLease.ts",
    find: "rounds.findLast((round) => round.sequence <= confirmed)?.at",
    replace: "state.now",
    removes: "counts a lease from when the round was sent"
  },
  {
    name: "lease-without-drift",
    file: "raft/LeaderLease.ts",
    find: "duration * (1 - state.settings.maxClockDrift / 100)",
    replace: "duration",
    removes: "allows for clocks that run at different speeds"
  },
  {
    name: "lease-before-the-own-term-commits",
    file: "raft/LeaderLease.ts",
    find: "state.commit < Math.max(since, lease.index)",
    replace: "state.commit < lease.index",
    removes: "has no lease before an entry of its own term is committed"
  },
  {
    name: "stale-tidings-are-fresh",
    file: "raft/StaleReads.ts",
    find: "commit && Log.termAt(log, tidings.commit) === tidings.term",
    replace: "commit",
    removes: "counts for freshness only what a leader said after an entry of its own term",
    test: "packages/raft/test/engine/staleReads.test.ts"
  }
]
