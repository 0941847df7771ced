/** @deprecated It is internal to this package. */
export * from "../internal/engineCluster/healing.ts"
