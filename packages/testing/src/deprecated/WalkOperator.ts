/** @deprecated This module is internal. */
export * from "../internal/engineCluster/randomAdminRequests.ts"
export {
  /** @deprecated Use `randomBelow`. */
  randomBelow as chance,
  /** @deprecated Use `send`. */
  send as wish
} from "../internal/engineCluster/randomAdminRequests.ts"
