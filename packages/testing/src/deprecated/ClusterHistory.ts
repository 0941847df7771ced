/** @deprecated This module is internal. */
export * from "../internal/invariants/clusterHistory.ts"
