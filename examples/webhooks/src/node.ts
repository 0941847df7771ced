/**
 * Runs one node, configured by the `RAFT_` variables. It posts to any URL that subscribes, so let only trusted callers
 * subscribe. With a receiver on port 3000, try it from a second terminal:
 *
 *     export RAFT_MEMBERS=n1=127.0.0.1:7101
 *     npx effect-raft call example/Webhooks Subscribe '{"url":"http://127.0.0.1:3000"}' --write
 *     npx effect-raft call example/Webhooks Publish '{"body":"hello"}' --write
 */
import { RaftNode } from "@effect-raft/node"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Layer } from "effect"
import { Logging, Raft } from "effect-raft"
import { FetchHttpClient } from "effect/http"
import * as Sender from "./Sender.ts"
import { Webhooks } from "./Webhooks.ts"

Sender.layer.pipe(
  Layer.provide([RaftNode.serve([Webhooks.layer]), FetchHttpClient.layer]),
  Layer.provide([RaftNode.layerFiles, RaftNode.layerTcp()]),
  Layer.provide(RaftNode.layerSettings({ directory: ".data/node" })),
  Layer.launch,
  Logging.provide(),
  NodeRuntime.runMain({ teardown: Raft.teardown })
)
