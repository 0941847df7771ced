/** @deprecated Internal to the effect-raft packages. */
export * from "../shared/Text.ts"
