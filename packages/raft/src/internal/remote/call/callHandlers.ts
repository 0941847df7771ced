/** Passes operators' calls to a node's services, which start after the node serves operators. */
import * as Effect from "effect/Effect"
import { Unreachable } from "../../../RaftError.ts"
import type { Status } from "../../observability/status/status.ts"
import * as Attachment from "../../primitives/attachment.ts"
import { handle, type Handler } from "../operator/operatorServer.ts"
import { type CallError, lookUp, prepare, record, relay } from "./callApi.ts"

export interface CallServer {
  readonly lookUp: (call: typeof lookUp.payload.Type) => Effect.Effect<typeof lookUp.success.Type, CallError>
  readonly prepare: (call: typeof prepare.payload.Type) => Effect.Effect<string, CallError>
  readonly relay: (request: typeof relay.payload.Type) => Effect.Effect<string>
}

/** Attached to the `Raft` service, so that a node without typed services does not load their code. */
export const callServer = Attachment.make<CallServer>("CallServer")

export interface Node {
  readonly status: Effect.Effect<Status>
  readonly callServer: () => CallServer | undefined
  readonly recordCall: (command: string, by: string) => Effect.Effect<void>
}

export const make = (node: Node, nameOf: (by: string | undefined) => string): ReadonlyArray<Handler> => {
  const server = Effect.flatMap(node.status, ({ id }) =>
    Effect.mapError(
      Effect.fromNullishOr(node.callServer()),
      () => new Unreachable({ node: id, reason: "Refused", detail: "it runs no typed services" })
    ))
  return [
    handle(lookUp, (call) => Effect.flatMap(server, (found) => found.lookUp(call))),
    handle(prepare, (call) => Effect.flatMap(server, (found) => found.prepare(call))),
    handle(record, ({ by, name, service }) => node.recordCall(`${service}.${name}`, nameOf(by))),
    handle(relay, (request) => Effect.flatMap(server, (found) => found.relay(request)))
  ]
}
