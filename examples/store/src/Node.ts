/** The store's node. The database is in the data directory, so it follows `RAFT_DIRECTORY`. */
import { RaftNode } from "@effect-raft/node"
import { StateMachine } from "effect-raft"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { openStore } from "./Store.ts"

export const node = RaftNode.serveStateMachine.pipe(
  Layer.provide(Layer.effect(StateMachine.StateMachine, Effect.flatMap(RaftNode.directory, openStore))),
  Layer.provide([RaftNode.layerFiles, RaftNode.layerTcp()]),
  Layer.provide(RaftNode.layerSettings({ directory: "data/raft" }))
)
