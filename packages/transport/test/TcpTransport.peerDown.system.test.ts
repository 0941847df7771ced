import { eventually } from "@effect-raft/testing/Stage"
import * as TcpTransport from "@effect-raft/transport/TcpTransport"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Scope } from "effect"
import { freePort } from "./freePort.ts"
import { connectedPeer, quiet, startNodeM, vote } from "./loneNode.ts"
import { listen } from "./RawPeer.ts"

const recorder = () => {
  const reports: Array<string> = []
  return { reports, onPeerDown: (peer: string) => void reports.push(peer) }
}

/** Starts node `a`, which has no members to dial. */
const startNodeA = Effect.gen(function*() {
  const scope = yield* Scope.fork(yield* Effect.scope)
  const { port } = yield* Scope.provide(startNodeM({}, { node: "a" }), scope)
  return { member: { id: "a", address: `127.0.0.1:${port}` }, stop: Scope.close(scope, Exit.void) }
})

describe("a member is reported down", () => {
  it.live("when its connection closes and it refuses a new one", () =>
    Effect.gen(function*() {
      const { onPeerDown, reports } = recorder()
      const a = yield* startNodeA
      const m = yield* startNodeM({}, { onPeerDown })
      yield* m.setMembers([a.member])
      yield* eventually("m is connected", () => m.send("a", vote("m")))
      assert.deepStrictEqual(reports, [])

      yield* a.stop

      yield* eventually("m reports a", () => reports.includes("a"))
    }).pipe(quiet))

  it.live("when it accepts a connection and closes it before the handshake", () =>
    Effect.gen(function*() {
      const { onPeerDown, reports } = recorder()
      const { address, peers } = yield* listen
      const m = yield* startNodeM({ backoffMin: 60_000, backoffMax: 60_000 }, { onPeerDown })
      yield* m.setMembers([{ id: "a", address }])
      yield* eventually("m dials", () => peers.length > 0)

      peers[0]?.socket.destroy()

      yield* eventually("m reports a", () => reports.includes("a"))
    }).pipe(quiet))

  it.live("without the rest of a long backoff, if it has connected meanwhile", () =>
    Effect.gen(function*() {
      const { onPeerDown, reports } = recorder()
      const m = yield* startNodeM({ backoffMin: 4, backoffMax: 60_000 }, { onPeerDown })
      yield* m.setMembers([{ id: "a", address: `127.0.0.1:${yield* freePort}` }])
      // The backoff doubles with each report, to more than half a minute in the last round.
      yield* eventually("m backs off", () => reports.length >= 6)

      for (let round = 0; round < 10; round++) {
        const before = reports.length
        const peer = yield* connectedPeer(m.port)
        yield* Effect.sleep(20)
        peer.socket.destroy()
        yield* eventually("m reports a again", () => reports.length > before)
      }
    }).pipe(quiet))

  it.live("to a client when its connection closes", () =>
    Effect.gen(function*() {
      const { onPeerDown, reports } = recorder()
      const a = yield* startNodeA
      const self = { cluster: "test", node: "client", incarnation: 0, attributes: {}, isClient: true, onPeerDown }
      const client = yield* (yield* TcpTransport.make({})).join(self, () => {})
      assert.strictEqual(yield* client.dial?.(a.member) ?? Effect.void, "a")

      yield* a.stop

      yield* eventually("the client reports a", () => reports.includes("a"))
    }).pipe(quiet))
})

it.live("a member that rejects the handshake is not reported down", () =>
  Effect.gen(function*() {
    const { onPeerDown, reports } = recorder()
    let rejections = 0
    const judge = () => `rejection ${++rejections}`
    const a = yield* startNodeM({}, { node: "a", judge })
    const m = yield* startNodeM({}, { onPeerDown })

    yield* m.setMembers([{ id: "a", address: `127.0.0.1:${a.port}` }])

    yield* eventually("m is rejected repeatedly", () => rejections >= 3)
    assert.deepStrictEqual(reports, [])
  }).pipe(quiet))
