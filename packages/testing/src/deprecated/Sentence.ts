/** @deprecated This module is internal. */
export * from "../internal/engineCluster/invariants/assertInvariant.ts"
