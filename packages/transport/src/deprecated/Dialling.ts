/** @deprecated This module is internal to the package. */
export * from "../internal/connections/dialer.ts"
