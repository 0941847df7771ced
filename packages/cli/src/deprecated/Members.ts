/** @deprecated It is internal to this package. */
export * from "../internal/flags/memberList.ts"
