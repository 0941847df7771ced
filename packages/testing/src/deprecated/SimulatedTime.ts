/** @deprecated It is internal to this package. */
export * from "../internal/simulation/virtualClock.ts"
