/** @deprecated This module is internal. */
export * from "../internal/linearizability/timeline.ts"
