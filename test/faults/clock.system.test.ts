/** Tests wall clock steps, with real processes. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { fileURLToPath } from "node:url"
import { ifComplete } from "../fixtures/completeRun.ts"
import { KvCluster } from "../fixtures/KvCluster.ts"
import * as Leadership from "../fixtures/Leadership.ts"
import { Links } from "../fixtures/Links.ts"
import * as Workload from "../fixtures/Workload.ts"

const launch = { node: ["--import", fileURLToPath(new URL("./clockStep.ts", import.meta.url))] }

/** Triggers a node's next clock step and waits until the node has logged step `number`. */
const step = Effect.fnUntraced(function*(cluster: KvCluster, id: string, number: number) {
  yield* cluster.send(id, "SIGUSR2")
  yield* cluster.awaitStderr(id, `clock step ${number}:`)
})

/**
 * Partitions the leader and steps the followers' wall clocks forward. They must not elect a leader before its lease
 * expires.
 */
const stepFollowersForward = Effect.fnUntraced(function*(fixture: Fixture, number: number, round: number) {
  const { clients, cluster, links } = fixture
  yield* Workload.progress(clients, 10)
  const old = yield* cluster.leader
  const others = cluster.nodes.filter(({ id }) => id !== old.id)
  yield* Leadership.write(cluster, "probe", `before ${number}`)
  yield* links.isolate(old.id)
  yield* Effect.forEach(others, ({ id }) => step(cluster, id, number), { concurrency: "unbounded" })
  // A node reads its clock only when it has work, so send it a read.
  yield* Effect.forEach(
    others.slice(round % 2, round % 2 + 1),
    ({ id }) => Effect.forkChild(Leadership.leaseRead(cluster, id, "probe"))
  )
  yield* Leadership.otherLeader(cluster, old.id)
  yield* Leadership.write(cluster, "probe", `after ${number}`)
  yield* Leadership.assertFresh(cluster, old.id, "probe", `after ${number}`)
  yield* links.heal
  yield* Leadership.caughtUp(cluster, old.id)
  yield* step(cluster, old.id, number)
})

interface Fixture {
  readonly cluster: KvCluster
  readonly links: Links
  readonly clients: Workload.Clients
}

it.live(
  "one-hour wall clock steps cause at most one election each, and no stale lease reads",
  () =>
    Effect.gen(function*() {
      const cluster = yield* KvCluster.three({ timeout: 700, isProxied: true })
      const links = yield* Links.between(cluster.nodes)
      yield* cluster.startAll(launch)
      const { clients, stopClients } = yield* Workload.start(cluster, ["a", "b", "c", "d"])
      yield* Workload.progress(clients, 10)
      const before = yield* Leadership.term(cluster)

      for (const number of [1, 2, 3, 4]) {
        for (const { id } of cluster.nodes) {
          yield* step(cluster, id, number)
          yield* Workload.progress(clients, 10)
        }
      }
      // Six steps forward, each of which may depose a leader once.
      assert.isAtMost((yield* Leadership.term(cluster)) - before, 8)
      // The followers do not always elect a leader immediately: their logs may differ, or the vote may split. Several
      // attempts make it likely.
      for (const [round, number] of [5, 8, ...ifComplete(9, 12)].entries()) {
        for (const back of [6, 7, 10, 11].filter((each) => each === number - 1 || each === number - 2)) {
          yield* Effect.forEach(cluster.nodes, ({ id }) => step(cluster, id, back))
        }
        yield* stepFollowersForward({ cluster, links, clients }, number, round)
      }
      yield* stopClients

      yield* Workload.assertConsistent(clients)
    }).pipe(Effect.scoped)
)
