/** @deprecated It is internal to this package. */
export * from "../internal/linearizability/timeline.ts"
