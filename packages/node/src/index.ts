/**
 * A complete effect-raft node in one layer.
 *
 * @since 0.6.0
 */
export * as RaftNode from "./RaftNode.ts"
export * as Rehearsal from "./Rehearsal.ts"
