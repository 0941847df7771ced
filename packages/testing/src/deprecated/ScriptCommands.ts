/** @deprecated It is internal to this package. */
export * from "../internal/script/commands.ts"
