/** @deprecated This module is internal. */
export * from "../internal/connections/sendQueue.ts"
