/** Runs one node: the service, its HTTP API and the webhook's outbox, configured from the environment. */
import { RaftNode } from "@effect-raft/node"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Layer } from "effect"
import { Logging, Raft } from "effect-raft"
import { FetchHttpClient, HttpRouter } from "effect/http"
import * as AuctionsNode from "./AuctionsNode.ts"
import * as Routes from "./http/Routes.ts"
import * as Server from "./http/Server.ts"
import * as Webhook from "./Webhook.ts"

// Keep serving if the reader of the log exits, also as a sole node.
for (const output of [process.stdout, process.stderr]) output.on("error", () => {})

Server.signalsStop.pipe(
  Layer.provide(HttpRouter.serve(Routes.layer, { disableLogger: true })),
  Layer.provide([Server.layer, Webhook.layer]),
  Layer.provide([AuctionsNode.layer, FetchHttpClient.layer]),
  Layer.provide([RaftNode.layerFiles, RaftNode.layerTcp()]),
  Layer.provide(RaftNode.layerSettings({ directory: ".data/node" })),
  Layer.launch,
  Logging.provide(),
  NodeRuntime.runMain({ teardown: Raft.teardown })
)
