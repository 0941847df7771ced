import { Stage } from "@effect-raft/testing/Stage"
import * as TransportTest from "@effect-raft/testing/TransportTest"
import { WebSocket } from "@effect/platform-node/NodeWS"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { once } from "node:events"
import { maxFrameBytes } from "../src/Link.ts"
import { endpoint } from "./endpoint.ts"

TransportTest.suite("WebSocketTransport", Effect.succeed(() => endpoint("secret")))

it.live("rejects a peer with another secret", () =>
  Effect.gen(function*() {
    const stage = new Stage((node) => endpoint(`secret of ${node}`))
    yield* stage.join("a")
    const { dial } = yield* stage.join("client", { isClient: true })
    assert.isDefined(dial)
    assert.strictEqual((yield* Effect.flip(dial(yield* stage.member("a")))).reason, "Secret")
  }))

it.live("disconnects a peer that sends an invalid or oversized frame", () =>
  Effect.gen(function*() {
    const stage = new Stage(() => endpoint("secret"))
    const a = yield* stage.join("a")
    const { address } = yield* stage.member("a")
    const peer = { id: "b", incarnation: 1, attributes: {} }
    const hello = JSON.stringify({ cluster: "test", isClient: false, protocols: { oldest: 5, newest: 5 }, peer })
    const oversizedNote = new Uint8Array(maxFrameBytes + 1).fill(1)
    for (const frames of [["{"], [Uint8Array.of(1)], [hello, Uint8Array.of(0, 1)], [hello, oversizedNote]]) {
      const ws = new WebSocket(`ws://${address}/raft`, { headers: { authorization: "Bearer secret" } })
      ws.on("open", () => frames.forEach((frame) => ws.send(frame)))
      // The limit is below the idle timeout, which would close the connection too.
      yield* Effect.timeout(Effect.promise(() => once(ws, "close")), "8 seconds")
    }
    assert.deepStrictEqual(a.heard, [])
  }))
