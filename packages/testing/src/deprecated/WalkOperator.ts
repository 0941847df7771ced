/** @deprecated It is internal to this package. */
export * from "../internal/engineCluster/randomAdminRequests.ts"
export {
  /** @deprecated Use `randomBelow`. */
  randomBelow as chance,
  /** @deprecated Use `send`. */
  send as wish
} from "../internal/engineCluster/randomAdminRequests.ts"
