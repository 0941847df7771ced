/** @deprecated This module is internal. */
export * from "../internal/connections/listener.ts"
