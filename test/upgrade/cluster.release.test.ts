/** Tests a rolling upgrade and rollback of processes of a released version under load. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { join } from "node:path"
import { bundlePrograms } from "../fixtures/bundle.ts"
import { KvCluster } from "../fixtures/KvCluster.ts"
import * as Leadership from "../fixtures/Leadership.ts"
import * as Workload from "../fixtures/Workload.ts"
import { results, unpack } from "../released/Release.ts"

const bundles = join(results, "upgrade", "cluster")
await bundlePrograms({ kv: join(unpack("8e6ccef"), "examples/kv/main.ts") }, bundles)

const released = { program: join(bundles, "kv.mjs") }
const current = {}

it.live(
  "a cluster of 8e6ccef can be upgraded under load, and rolled back until the last node is upgraded",
  () =>
    Effect.gen(function*() {
      const cluster = yield* KvCluster.make
      yield* cluster.startAll(released)
      const { clients, stopClients } = yield* Workload.start(cluster, ["a", "b", "c"])

      /** Restarts a node with another version, and waits until it has caught up. */
      const replace = Effect.fnUntraced(function*(id: string, launch: typeof released | typeof current) {
        yield* Workload.progress(clients, 10)
        assert.strictEqual(yield* cluster.stop(id, "SIGTERM"), 0)
        yield* cluster.start(id, launch)
        yield* Workload.progress(clients, 10)
        yield* Leadership.caughtUp(cluster, id)
      })

      yield* replace("n1", current)
      yield* replace("n2", current)
      // One node still runs the old version, so the log format has not been upgraded.
      yield* replace("n1", released)
      yield* replace("n2", released)
      for (const { id } of cluster.nodes) yield* replace(id, current)
      yield* Workload.progress(clients, 10)

      // The log now has an entry that the old version cannot read. It reports that and leaves the disk unchanged.
      assert.strictEqual(yield* cluster.stop("n1", "SIGTERM"), 0)
      yield* cluster.start("n1", released)
      assert.strictEqual(yield* cluster.awaitExit("n1"), 1)
      assert.match(cluster.stderr.join(""), /n1: .*format/)
      yield* cluster.start("n1", current)
      yield* Workload.progress(clients, 10)
      yield* Leadership.caughtUp(cluster, "n1")
      yield* stopClients

      yield* Workload.assertConsistent(clients)
    }).pipe(Effect.scoped)
)
