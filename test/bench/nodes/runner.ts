/**
 * An Effect Cluster runner.
 *
 *     node runner.ts <id> <directory> <port,port,port> <port of the runner> [url of PostgreSQL]
 */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Layer } from "effect"
import * as ClusterWorkload from "./ClusterWorkload.ts"
import * as Member from "./member.ts"
import * as Sharded from "./sharded.ts"

const [node, [port, url]] = Member.parseArguments()

ClusterWorkload.layer.pipe(
  Layer.provide(Sharded.layerRunner(node, Number(port), url)),
  Layer.launch,
  NodeRuntime.runMain
)
