/** @deprecated It is internal to this package. */
export * from "../internal/recovery/printPlan.ts"
