/** @deprecated It is internal to this package. */
export * from "../internal/script/notation.ts"
