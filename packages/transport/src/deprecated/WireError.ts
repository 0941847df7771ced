/** @deprecated This module is internal. */
export * from "../internal/wire/wireError.ts"
