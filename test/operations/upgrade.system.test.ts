/** Tests a rolling upgrade and rollback of the wire protocol under load. */
import { FrameDecoder } from "@effect-raft/transport/Frame"
import * as Handshake from "@effect-raft/transport/Handshake"
import { assert, it } from "@effect/vitest"
import { Effect, Result } from "effect"
import { connect } from "node:net"
import { KvCluster } from "../fixtures/KvCluster.ts"
import * as Leadership from "../fixtures/Leadership.ts"
import * as Workload from "../fixtures/Workload.ts"

/** Returns the protocol versions that a node offers in its handshake. */
const protocolsOf = (cluster: KvCluster, id: string) =>
  Effect.callback<Handshake.Protocols, Error>((resume) => {
    const [host = "", port] = cluster.nodeOf(id).listen.split(":")
    const decoder = new FrameDecoder(Handshake.maxHandshakeBytes)
    const socket = connect(Number(port), host)
    socket.on("error", (error) => resume(Effect.fail(error)))
    socket.on("data", (bytes) => {
      decoder.push(bytes, (_, payload) => {
        const hello = Handshake.decodeHello(payload)
        if (Result.isSuccess(hello)) resume(Effect.succeed(hello.success.protocols))
        return undefined
      })
    })
    socket.write(Handshake.encodeHello({
      protocols: Handshake.protocols,
      cluster: "kv",
      node: "visitor",
      expected: id,
      incarnation: 1,
      session: 1,
      nonce: Buffer.alloc(Handshake.nonceBytes),
      hasSecret: false,
      canProve: false,
      attributes: {},
      past: { origin: 0, founders: 0 }
    }))
    return Effect.sync(() => void socket.destroy())
  })

/** Large enough to be fragmented if both sides support that. */
const large = "x".repeat(200_000)

it.live(
  "a rolling protocol upgrade and rollback lose no acknowledged write",
  () =>
    Effect.gen(function*() {
      const flagsFor = (protocol: number) => ({ flags: ["--max-protocol", `${protocol}`] })
      const { newest, oldest } = Handshake.protocols
      assert.isAbove(newest, oldest)
      // A forwarded command may get no response for a long time if the next leader uses the old protocol.
      const cluster = yield* KvCluster.three({ timeout: 1500 })
      yield* cluster.startAll(flagsFor(oldest))
      const { clients, stopClients } = yield* Workload.start(cluster, ["a", "b", "c", "d"])

      for (const protocol of [newest, oldest]) {
        for (const { id } of cluster.nodes) {
          yield* Workload.progress(clients, 20)
          yield* cluster.stop(id, "SIGTERM")
          yield* cluster.start(id, flagsFor(protocol))
          const offered = yield* cluster.eventually(`${id} sends its hello`, protocolsOf(cluster, id), { every: 50 })
          assert.deepStrictEqual(offered, { oldest, newest: protocol })
          // The cluster has mixed protocol versions here, and large entries must replicate between all of them.
          yield* Leadership.write(cluster, `large-${protocol}-${id}`, large)
          yield* Workload.progress(clients, 20)
        }
      }
      yield* stopClients

      yield* Workload.assertConsistent(clients)
    }).pipe(Effect.scoped)
)
