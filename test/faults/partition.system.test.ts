/** Tests full, one-way and partial network partitions, with real processes. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { KvCluster } from "../fixtures/KvCluster.ts"
import * as Leadership from "../fixtures/Leadership.ts"
import { Links } from "../fixtures/Links.ts"
import * as Workload from "../fixtures/Workload.ts"

interface Fixture {
  readonly cluster: KvCluster
  readonly links: Links
  readonly clients: Workload.Clients
}

const others = ({ cluster }: Fixture, excluded: string) =>
  cluster.nodes.flatMap(({ id }) => id === excluded ? [] : [id])

/** Heals all links and waits until the node has caught up. */
const heal = Effect.fnUntraced(function*({ clients, cluster, links }: Fixture, id: string) {
  yield* links.heal
  yield* Leadership.caughtUp(cluster, id)
  yield* Workload.progress(clients, 10)
})

/** Partitions the leader, and asserts that it acknowledges no write and serves no stale lease read. */
const partitionLeader = Effect.fnUntraced(
  function*(fixture: Fixture, how: string, cut: (leader: string) => Effect.Effect<void>) {
    const { clients, cluster } = fixture
    const old = yield* cluster.leader
    const before = yield* Leadership.statusOf(cluster, old.id)
    yield* Leadership.write(cluster, "probe", `before ${how}`)
    yield* cut(old.id)
    const write = yield* Effect.exit(cluster.request(old.http, "/kv/lonely", { method: "PUT", body: how }))
    assert.strictEqual(write._tag, "Failure", `a partitioned leader acknowledged a write: ${how}`)
    yield* Leadership.otherLeader(cluster, old.id)
    yield* Leadership.write(cluster, "probe", `after ${how}`)
    yield* Leadership.assertFresh(cluster, old.id, "probe", `after ${how}`)
    yield* Workload.progress(clients, 10)
    yield* heal(fixture, old.id)
    assert.isAbove((yield* Leadership.statusOf(cluster, old.id)).term, before.term)
  }
)

/**
 * Partitions the leader from one follower, while both still reach the third node. That node rejects votes because it
 * has a leader. Without writes the follower's log is up to date, so nothing else prevents its election.
 */
const partialPartition = Effect.fnUntraced(function*(cluster: KvCluster, links: Links, meanwhile: Effect.Effect<void>) {
  // Wait until the leader has no more entries to append.
  yield* Leadership.write(cluster, "probe", "before the partial partition")
  yield* Effect.sleep("500 millis")
  const leader = yield* cluster.leader
  const follower = cluster.otherThan(leader.id).id
  yield* Leadership.caughtUp(cluster, follower)
  const before = yield* Leadership.term(cluster)
  const { bytesForwarded } = links.of(leader.id, follower)
  yield* links.cut([leader.id, follower], [leader.id, follower])
  yield* Effect.sleep("3 seconds") // Six election timeouts.
  yield* meanwhile
  assert.strictEqual(links.of(leader.id, follower).bytesForwarded, bytesForwarded)
  assert.notStrictEqual((yield* cluster.leader).id, follower)
  assert.isAtMost((yield* Leadership.term(cluster)) - before, 1)
  yield* links.heal
  yield* Leadership.caughtUp(cluster, follower)
})

it.live(
  "a partition loses no acknowledged write, and at most one side makes progress",
  () =>
    Effect.gen(function*() {
      const cluster = yield* KvCluster.three({ timeout: 700, isProxied: true })
      const links = yield* Links.between(cluster.nodes)
      yield* cluster.startAll()
      yield* partialPartition(cluster, links, Effect.void)
      const { clients, stopClients } = yield* Workload.start(cluster, ["a", "b", "c", "d"])
      yield* Workload.progress(clients, 10)
      const fixture = { cluster, links, clients }

      yield* partitionLeader(fixture, "two-way cut", (leader) => links.isolate(leader))
      yield* partitionLeader(fixture, "outbound cut", (leader) => links.cut([leader], others(fixture, leader)))
      yield* partitionLeader(fixture, "inbound cut", (leader) => links.cut(others(fixture, leader), [leader]))
      yield* partialPartition(cluster, links, Workload.progress(clients, 20))
      yield* Workload.progress(clients, 10)
      yield* stopClients

      yield* Workload.assertConsistent(clients)
    }).pipe(Effect.scoped)
)
