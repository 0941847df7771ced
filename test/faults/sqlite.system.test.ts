/** Tests durability with SQLite storage when nodes are killed, with real processes. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { readdir } from "node:fs/promises"
import { isComplete } from "../fixtures/completeRun.ts"
import { KvCluster } from "../fixtures/KvCluster.ts"
import * as Workload from "../fixtures/Workload.ts"

/** Appends the flag that selects SQLite storage. */
const onSqlite = { shell: "set -- \"$@\" --storage sqlite" }

it.live(
  "a cluster on SQLite whose leader is killed loses no acknowledged write",
  () =>
    Effect.gen(function*() {
      const cluster = yield* KvCluster.make
      yield* cluster.startAll(onSqlite)
      const { clients, stopClients } = yield* Workload.start(cluster, ["a", "b", "c"])

      for (let kill = 0; kill < (isComplete ? 3 : 1); kill++) {
        yield* Workload.progress(clients, 30)
        const leader = yield* cluster.leader
        yield* cluster.stop(leader.id, "SIGKILL")
        yield* Workload.progress(clients, 20)
        yield* cluster.start(leader.id, onSqlite)
      }
      yield* Workload.progress(clients, 30)
      yield* stopClients
      yield* Workload.assertConsistent(clients)

      // Kill all nodes concurrently.
      yield* Effect.forEach(cluster.nodes, ({ id }) => cluster.stop(id, "SIGKILL"), { concurrency: "unbounded" })
      const files = yield* Effect.promise(() => readdir(cluster.dataOf("n1")))
      assert.deepStrictEqual(files.sort(), ["node.db", "node.db-lock", "node.db-shm", "node.db-wal"])
      yield* cluster.startAll(onSqlite)
      assert.deepStrictEqual(yield* Workload.missing(clients), [])
    }).pipe(Effect.scoped)
)
