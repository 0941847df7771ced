/** @deprecated It is internal to this package. */
export * from "../internal/wire/wireError.ts"
