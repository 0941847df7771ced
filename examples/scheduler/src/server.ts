/** Runs one node of the scheduler, configured from the environment. */
import { RaftNode } from "@effect-raft/node"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Layer } from "effect"
import { Logging, Raft } from "effect-raft"
import * as SchedulerNode from "./SchedulerNode.ts"

SchedulerNode.layer.pipe(
  Layer.provide([RaftNode.layerFiles, RaftNode.layerTcp()]),
  Layer.provide(RaftNode.layerSettings({ directory: ".data/node" })),
  Layer.launch,
  Logging.provide(),
  NodeRuntime.runMain({ teardown: Raft.teardown })
)
