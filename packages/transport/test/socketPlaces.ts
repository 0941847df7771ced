/** Endpoints of `SocketTransport` on real sockets. */
import * as SocketTransport from "@effect-raft/transport/SocketTransport"
import * as NodeSocket from "@effect/platform-node/NodeSocket"
import * as NodeSocketServer from "@effect/platform-node/NodeSocketServer"
import { Effect, Redacted } from "effect"
import { Socket } from "effect/socket"
import { freePort } from "./freePort.ts"

export const secret = Redacted.make("what all of them know")

export const overUnix = Effect.fnUntraced(function*(path: string, options: Partial<SocketTransport.Options> = {}) {
  const transport = yield* SocketTransport.make({
    secret,
    server: NodeSocketServer.make({ path }),
    connect: (address) => NodeSocket.makeNet({ path: address.replace("unix:", "") }),
    backoffMin: 5,
    ...options
  })
  return { address: `unix:${path}`, transport }
}, Effect.orDie)

export const overWebSocket = Effect.fnUntraced(function*(options: Partial<SocketTransport.Options>) {
  const port = yield* freePort
  const transport = yield* SocketTransport.make({
    secret,
    server: NodeSocketServer.makeWebSocket({ host: "127.0.0.1", port, maxPayload: SocketTransport.maxChunkBytes }),
    connect: (url) => Effect.provide(Socket.makeWebSocket(url), Socket.layerWebSocketConstructorGlobal),
    backoffMin: 5,
    ...options
  })
  return { address: `ws://127.0.0.1:${port}`, transport }
}, Effect.orDie)
