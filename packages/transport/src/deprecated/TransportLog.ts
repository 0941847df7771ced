/** @deprecated It is internal to this package. */
export * from "../internal/connections/transportLog.ts"
