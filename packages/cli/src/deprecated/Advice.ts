/** @deprecated It is internal to this package. */
export * from "../internal/recovery/corruptionAdvice.ts"
