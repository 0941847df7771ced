/** @deprecated This module is internal. */
export * from "../internal/simulation/virtualClock.ts"
