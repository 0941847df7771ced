/** @deprecated It is internal to this package. */
export * from "../internal/invariants/membershipInvariants.ts"
