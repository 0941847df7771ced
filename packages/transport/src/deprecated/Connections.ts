/** @deprecated This module is internal. */
export * from "../internal/connections/connectionPool.ts"
export {
  /** @deprecated Use `operatorSlots`. */
  operatorSlots as operatorPlaces
} from "../internal/connections/connectionPool.ts"
