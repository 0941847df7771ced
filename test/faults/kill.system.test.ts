/** Tests durability when nodes are killed, with real processes. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { isComplete } from "../fixtures/completeRun.ts"
import { KvCluster } from "../fixtures/KvCluster.ts"
import * as Workload from "../fixtures/Workload.ts"

it.live("a cluster whose leader is killed repeatedly loses no acknowledged write", () =>
  Effect.gen(function*() {
    const cluster = yield* KvCluster.make
    yield* cluster.startAll()
    const { clients, stopClients } = yield* Workload.start(cluster, ["a", "b", "c", "d", "e", "f"])

    for (let kill = 0; kill < (isComplete ? 5 : 2); kill++) {
      yield* Workload.progress(clients, 50)
      const leader = yield* cluster.leader
      yield* cluster.stop(leader.id, "SIGKILL")
      yield* Workload.progress(clients, 20) // The other two still form a quorum.
      yield* cluster.start(leader.id)
    }
    yield* Workload.progress(clients, 50)
    yield* stopClients

    yield* Workload.assertConsistent(clients)

    // Kill all nodes concurrently.
    yield* Effect.forEach(cluster.nodes, ({ id }) => cluster.stop(id, "SIGKILL"), { concurrency: "unbounded" })
    yield* cluster.startAll()
    assert.deepStrictEqual(yield* Workload.missing(clients), [])
  }).pipe(Effect.scoped))
