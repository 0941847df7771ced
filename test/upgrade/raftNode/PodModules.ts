/** The modules that a pod needs. A copy of this file imports them from a released version. */
export { RaftNode } from "@effect-raft/node"
export { Locks, Raft } from "effect-raft"
