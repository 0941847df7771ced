/**
 * The engine's `Step` module, plus deprecated aliases from older versions.
 *
 * @stability experimental
 */
export {
  /** @deprecated This disk ID check is internal to the message filter. */
  hasDiskMismatch as isStranger
} from "../../engine/rules/cluster/MessageFilter.ts"
export * from "../../engine/Step.ts"
export {
  /** @deprecated Use `followUp`. */
  followUp as settle
} from "../../engine/Step.ts"
