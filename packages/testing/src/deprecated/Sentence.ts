/** @deprecated This module is internal. */
export * from "../internal/invariants/assertInvariant.ts"
