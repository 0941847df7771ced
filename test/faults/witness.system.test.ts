/** Tests durability beside a witness that is faster than the follower, with real processes. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { exportBusyMachine } from "../fixtures/busyMachine.ts"
import { isComplete } from "../fixtures/completeRun.ts"
import { KvCluster } from "../fixtures/KvCluster.ts"
import { Links } from "../fixtures/Links.ts"
import * as Workload from "../fixtures/Workload.ts"

const kills = isComplete ? 20 : 2

/** A follower that gets no CPU time for most of an election timeout counts as down, so the timeout is long. */
const launch = { shell: exportBusyMachine }

it.live(
  "a slow follower and a witness have every acknowledged write after the leader is killed",
  () =>
    Effect.gen(function*() {
      const cluster = yield* KvCluster.of(["n1", "n2", "n3"], ["n1", "n2"], { isProxied: true })
      const links = yield* Links.between(cluster.nodes)
      yield* cluster.startAll(launch)
      const witness = { id: "n3", address: cluster.nodeOf("n3").raft, role: "voter", isWitness: true }
      yield* cluster.atLeader("/admin/members", "POST", witness)
      links.of("n1", "n2").latency = 20
      links.of("n2", "n1").latency = 20
      const { clients, stopClients } = yield* Workload.start(cluster, ["a", "b", "c", "d"])

      for (let kill = 0; kill < kills; kill++) {
        const leader = yield* cluster.leader
        const follower = cluster.otherThan(leader.id, witness.id)
        yield* Workload.progress(clients, 10)
        const { last } = yield* cluster.log(leader.id)
        yield* cluster.eventually("the follower has caught up", cluster.status(follower.id), {
          until: ({ applied }) => applied >= last
        })
        yield* Workload.progress(clients, 20)

        // The machine dies, so the entries that are in flight to the follower do not arrive.
        yield* links.cut([leader.id], [follower.id])
        yield* cluster.stop(leader.id, "SIGKILL")
        yield* Workload.progress(clients, 10)
        assert.deepStrictEqual(yield* Workload.missing(clients), [])
        yield* links.heal
        yield* cluster.start(leader.id, launch)
      }
      yield* stopClients

      yield* Workload.assertConsistent(clients)
    }).pipe(Effect.scoped),
  kills * 60_000
)
