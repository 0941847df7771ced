/** @deprecated It is internal to this package. */
export * from "../internal/terminal/progress.ts"
