/** `Progress` of the engine, with the names that earlier releases gave to its parts. */
export * from "../../engine/data/Progress.ts"
export type {
  /** @deprecated The name is now `CatchUp`. */
  CatchUp as Round
} from "../../engine/data/Progress.ts"
export {
  /** @deprecated The name is now `advanceCatchUp`. */
  advanceCatchUp as advanceRound
} from "../../engine/data/Progress.ts"
