/** @deprecated This module is internal. */
export * from "../internal/modelCheck/configurations/disks.ts"
