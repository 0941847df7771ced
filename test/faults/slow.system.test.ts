/** Tests links with high latency and low bandwidth, with real processes. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { KvCluster } from "../fixtures/KvCluster.ts"
import * as Leadership from "../fixtures/Leadership.ts"
import { Links } from "../fixtures/Links.ts"
import * as Workload from "../fixtures/Workload.ts"

const latency = 40
const bytesPerSecond = 1024 * 1024

it.live("a cluster on slow links makes progress with few elections", () =>
  Effect.gen(function*() {
    const cluster = yield* KvCluster.three({ isProxied: true })
    const links = yield* Links.between(cluster.nodes)
    yield* cluster.startAll()
    const { clients, stopClients } = yield* Workload.start(cluster, ["a", "b", "c", "d"])
    yield* Workload.progress(clients, 20)
    yield* links.slow(latency, bytesPerSecond)
    const before = yield* Leadership.term(cluster)

    // A write takes at least one round trip to a follower.
    const { http } = yield* cluster.leader
    const start = performance.now()
    yield* cluster.request(http, "/kv/probe", { method: "PUT", body: "round trip" })
    assert.isAtLeast(performance.now() - start, 2 * latency - 1)

    // Saturate the links for several seconds. The leader's heartbeats must still arrive.
    const large = "x".repeat(64 * 1024)
    yield* Effect.forEach(
      Array.from({ length: 20 }, (_, round) => `large-${round}`),
      (key) => Leadership.write(cluster, key, large),
      { concurrency: 3, discard: true }
    )
    yield* Workload.progress(clients, 30)
    yield* stopClients

    assert.isAtMost((yield* Leadership.term(cluster)) - before, 2)
    yield* Workload.assertConsistent(clients)
  }).pipe(Effect.scoped))

it.live(
  "messages that take longer than an election timeout arrive without deposing the leader",
  () =>
    Effect.gen(function*() {
      const cluster = yield* KvCluster.three({ isProxied: true, timeout: 20_000 })
      const links = yield* Links.between(cluster.nodes)
      yield* cluster.startAll()
      const { http } = yield* cluster.leader
      yield* cluster.request(http, "/kv/small", { method: "PUT", body: "1" })
      const before = yield* Leadership.term(cluster)
      yield* links.slow(5, 400 * 1024)

      const start = performance.now()
      yield* Leadership.write(cluster, "large", "x".repeat(1024 * 1024))

      assert.isAbove(performance.now() - start, 2000)
      // A busy machine may depose the leader once. A slow link would do so repeatedly.
      assert.isAtMost((yield* Leadership.term(cluster)) - before, 1)
    }).pipe(Effect.scoped)
)
