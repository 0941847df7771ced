/** Tests lease reads on nodes that were paused with SIGSTOP. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { ifComplete } from "../fixtures/completeRun.ts"
import { KvCluster } from "../fixtures/KvCluster.ts"
import * as Leadership from "../fixtures/Leadership.ts"
import { Links } from "../fixtures/Links.ts"
import * as Workload from "../fixtures/Workload.ts"

/** Resumes a paused node, and checks lease reads sent just before and just after. */
const resume = Effect.fnUntraced(function*(cluster: KvCluster, id: string, value: string) {
  const waiting = yield* Effect.forkChild(Leadership.assertFresh(cluster, id, "probe", value))
  yield* Effect.sleep(50)
  yield* cluster.send(id, "SIGCONT")
  const early = yield* Leadership.assertFresh(cluster, id, "probe", value)
  return early + (yield* Fiber.join(waiting))
})

/**
 * Pauses the leader until another node is elected. It stays partitioned when it resumes, so it has not learned of the
 * new leader.
 */
const pauseLeader = Effect.fnUntraced(function*(
  cluster: KvCluster,
  links: Links,
  clients: Workload.Clients,
  round: number
) {
  const paused = yield* cluster.leader
  const before = yield* Leadership.statusOf(cluster, paused.id)
  yield* Leadership.write(cluster, "probe", `before ${round}`)
  // Open the HTTP connections now, so that reads can queue up while the node is paused.
  yield* Leadership.assertFresh(cluster, paused.id, "probe", `before ${round}`)
  yield* links.isolate(paused.id)
  yield* cluster.send(paused.id, "SIGSTOP")
  yield* Leadership.otherLeader(cluster, paused.id)
  yield* Leadership.write(cluster, "probe", `after ${round}`)
  yield* Workload.progress(clients, 10)
  yield* resume(cluster, paused.id, `after ${round}`)
  yield* links.heal
  yield* Leadership.caughtUp(cluster, paused.id)
  assert.isAbove((yield* Leadership.statusOf(cluster, paused.id)).term, before.term)
})

/** Pauses a follower for longer than an election timeout. */
const pauseFollower = Effect.fnUntraced(function*(cluster: KvCluster, clients: Workload.Clients, round: number) {
  const leader = yield* cluster.leader
  const paused = cluster.nodes.filter(({ id }) => id !== leader.id)[round % 2] ?? leader
  yield* Leadership.write(cluster, "probe", `before ${round}`)
  yield* Leadership.caughtUp(cluster, paused.id)
  yield* cluster.send(paused.id, "SIGSTOP")
  yield* Leadership.write(cluster, "probe", `after ${round}`)
  yield* Effect.sleep("1500 millis") // Three election timeouts.
  yield* Workload.progress(clients, 10)
  yield* resume(cluster, paused.id, `after ${round}`)
  yield* Leadership.caughtUp(cluster, paused.id)
  assert.isAbove(yield* Leadership.assertFresh(cluster, paused.id, "probe", `after ${round}`), 0)
})

it.live("paused nodes serve no stale lease reads after they resume", () =>
  Effect.gen(function*() {
    const cluster = yield* KvCluster.three({ timeout: 700, isProxied: true })
    const links = yield* Links.between(cluster.nodes)
    yield* cluster.startAll()
    const { clients, stopClients } = yield* Workload.start(cluster, ["a", "b", "c", "d"])
    yield* Workload.progress(clients, 10)

    for (const round of [0, ...ifComplete(1, 2)]) yield* pauseLeader(cluster, links, clients, round)
    const before = yield* Leadership.term(cluster)
    for (const round of [3, ...ifComplete(4)]) yield* pauseFollower(cluster, clients, round)
    // A follower that was paused for longer than an election timeout starts a pre-vote and loses it.
    assert.isAtMost((yield* Leadership.term(cluster)) - before, 1)
    yield* stopClients

    yield* Workload.assertConsistent(clients)
  }).pipe(Effect.scoped))
