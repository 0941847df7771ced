/** @deprecated It is internal to this package. */
export * from "../internal/modelCheck/configurations/bootstrap.ts"
