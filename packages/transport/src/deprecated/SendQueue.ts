/** @deprecated This module is internal. */
export * from "../internal/connections/sendQueue.ts"
export type { Waiting } from "../internal/wire/priority.ts"
