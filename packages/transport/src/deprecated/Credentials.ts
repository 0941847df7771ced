/** @deprecated It is internal to this package. */
export * from "../internal/tls/credentials.ts"
