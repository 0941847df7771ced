/** @deprecated Internal to the effect-raft packages. */
export * from "../shared/Turns.ts"
