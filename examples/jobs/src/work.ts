/** Runs a worker as a remote client, with the same settings as the nodes. It only prints each job. */
import { TcpTransport } from "@effect-raft/transport"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Console, Effect, Layer } from "effect"
import { Logging, Raft, Replicated } from "effect-raft"
import { Jobs } from "./Jobs.ts"
import * as Worker from "./Worker.ts"

/** The queue client. It connects to the nodes' Raft port. */
const client = Replicated.layerClientConfig((options) => Replicated.client([Jobs], options)).pipe(
  Layer.provide(TcpTransport.layerClientConfig)
)

Worker.run((task) => Console.log(task)).pipe(
  Effect.provide(client),
  Logging.provide(),
  NodeRuntime.runMain({ teardown: Raft.teardown })
)
