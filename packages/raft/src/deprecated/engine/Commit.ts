/**
 * The engine's `Commit` module, plus deprecated aliases from older versions.
 *
 * @stability experimental
 */
export * from "../../engine/rules/replication/Commit.ts"
export {
  /** @deprecated Use `advanceCommit`. */
  advanceCommit as advance,
  /** @deprecated Use `committedByLeader`. */
  committedByLeader as known,
  /** @deprecated Use `committedByMajority`. */
  committedByMajority as counted,
  /** @deprecated Use `dispatchableUpTo`. */
  dispatchableUpTo as ready,
  /** @deprecated Use `dispatchCommitted`. */
  dispatchCommitted as handOver,
  /** @deprecated Use `learnCommit`. */
  learnCommit as learn
} from "../../engine/rules/replication/Commit.ts"
