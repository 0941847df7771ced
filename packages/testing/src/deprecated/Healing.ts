/** @deprecated This module is internal. */
export * from "../internal/engineCluster/healing.ts"
