/** @deprecated This module is internal. */
export * from "../internal/engineCluster/invariants/membershipInvariants.ts"
export {
  /** @deprecated Use `checkUnknownDisks`. */
  checkUnknownDisks as checkStrangers
} from "../internal/engineCluster/invariants/membershipInvariants.ts"
