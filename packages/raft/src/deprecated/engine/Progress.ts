/**
 * The engine's `Progress` module, plus deprecated aliases from older versions.
 *
 * @stability experimental
 */
export * from "../../engine/data/Progress.ts"
export type {
  /** @deprecated Use `CatchUp`. */
  CatchUp as Round
} from "../../engine/data/Progress.ts"
export {
  /** @deprecated Use `advanceCatchUp`. */
  advanceCatchUp as advanceRound
} from "../../engine/data/Progress.ts"
