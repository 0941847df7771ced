/** @deprecated This module is internal. */
export * from "../internal/invariants/membershipInvariants.ts"
export {
  /** @deprecated Use `checkUnknownDisks`. */
  checkUnknownDisks as checkStrangers
} from "../internal/invariants/membershipInvariants.ts"
