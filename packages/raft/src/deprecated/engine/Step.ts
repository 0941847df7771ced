/** `Step` of the engine, with the names that earlier releases gave to its parts. */
export {
  /** @deprecated It belongs to the rules that decide who is heard. */
  isStranger
} from "../../engine/rules/cluster/MessageFilter.ts"
export * from "../../engine/Step.ts"
export {
  /** @deprecated Use `followUp`. */
  followUp as settle
} from "../../engine/Step.ts"
