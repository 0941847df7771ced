/** Sets `featureLevel` for one node of a cluster. It skips validation, so it also gives a release its own levels. */
import { Effect, Layer } from "effect"
import { RaftConfig } from "effect-raft/RaftConfig"

export const requestedLevel = (featureLevel: number) =>
  Layer.effect(RaftConfig, Effect.map(RaftConfig, (config) => ({ ...config, featureLevel })))
