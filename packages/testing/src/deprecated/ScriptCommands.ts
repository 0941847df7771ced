/** @deprecated This module is internal. */
export * from "../internal/script/commands.ts"
