/** @deprecated This module is internal. */
export * from "../internal/tls/credentials.ts"
