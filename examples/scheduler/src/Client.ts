/** The remote client. It reads the members and its certificate from the environment. */
import { TcpTransport } from "@effect-raft/transport"
import { Layer } from "effect"
import { Replicated } from "effect-raft"
import { Scheduler } from "./Scheduler.ts"

export const layer = Replicated.layerClientConfig((options) => Replicated.client([Scheduler], options)).pipe(
  Layer.provide(TcpTransport.layerClientConfig)
)
