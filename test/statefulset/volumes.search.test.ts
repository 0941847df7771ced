/** Automatic membership when volumes are lost, return, or belong elsewhere. */
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { Operator } from "effect-raft"
import { LastResort } from "effect-raft/engine"
import { Transport } from "effect-raft/Transport"
import { type Cluster, sleep } from "./Cluster.ts"
import { scenario } from "./scenario.ts"
import { list, names, peer } from "./StatefulSet.ts"

const recoverFrom = (cluster: Cluster, name: string) =>
  Effect.gen(function*() {
    const { address } = peer(name)
    const node = (yield* Operator.connect({ members: [{ address }] })).node(address)
    const plan = LastResort.plan([yield* node.summary])
    if (typeof plan === "string") return yield* Effect.die(plan)
    return yield* node.forceMembership(plan)
  }).pipe(
    Effect.provideService(Transport, cluster.network.transportOf({ pod: "operator", address: "operator:1" })),
    Effect.scoped,
    Effect.orDie
  )

scenario("replaces a lost volume within ten seconds, fails no write, and then writes nothing", function*(cluster) {
  yield* cluster.begin(3)
  yield* cluster.swapVolume("p0")
  assert.isTrue(yield* cluster.reaches(() => cluster.isSettled("p0 p1 p2"), 10))
  yield* cluster.checkQuiet()
  assert.strictEqual(cluster.failedWrites, 0)
})

scenario("keeps three voters when each volume is lost as soon as the previous pod starts", function*(cluster) {
  cluster.diskLatency = 100
  yield* cluster.begin(3)
  for (const name of [...names(3), ...names(3)]) {
    yield* cluster.swapVolume(name)
    yield* cluster.until(`a start of ${name}`, () => cluster.pods.get(name)?.container?.raft !== undefined, 0.01)
  }
  yield* cluster.settle()
  assert.strictEqual(cluster.minVoters, 3)
})

scenario("takes back a replaced volume", function*(cluster) {
  yield* cluster.begin(3)
  const old = yield* cluster.swapVolume("p2")
  yield* cluster.settle()
  yield* cluster.swapVolume("p2", old)
  yield* cluster.settle()
  assert.strictEqual(cluster.minVoters, 3)
})

scenario("makes a newcomer wait while its namesake runs", function*(cluster) {
  yield* cluster.begin(3)
  cluster.create("twin", { domain: "z", peers: [...list(2), peer("p2", "z")] }, "p2")
  yield* cluster.stays("p0 p1 p2")
  assert.isFalse(cluster.isReady("twin"))
  assert.include(cluster.logOf("twin"), cluster.idOf("p2"))
  yield* cluster.settle()
})

scenario("waits for a recovery after two of three volumes are lost, and then refuses an old one", function*(cluster) {
  yield* cluster.begin(3)
  cluster.unschedulable.add("p2")
  yield* cluster.swapVolume("p0")
  const old = yield* cluster.swapVolume("p1")
  yield* cluster.kill("p2")
  yield* sleep(20)
  cluster.unschedulable.clear()
  yield* sleep(20)
  assert.isFalse(names(3).some((name) => cluster.isReady(name)))
  yield* recoverFrom(cluster, "p2")
  yield* cluster.settle()
  const current = yield* cluster.swapVolume("p1", old)
  yield* cluster.stays("p0 p1 p2")
  assert.notInclude(cluster.leader?.status.members.map(({ id }) => id) ?? [], cluster.idOf("p1"))
  assert.include(cluster.logOf("p1"), "empty volume")
  yield* cluster.swapVolume("p1", current)
  yield* cluster.settle()
})

scenario("replaces a lost volume beside a crash loop without a volume, and gains no members", function*(cluster) {
  yield* cluster.begin(5)
  cluster.startDelay = () => 2
  for (let crash = 0; crash < 10; crash++) {
    yield* cluster.swapVolume("p4", cluster.emptyVolume(crash < 8 ? 1500 : 1))
    if (crash === 3) yield* cluster.swapVolume("p1")
    if (crash === 7) assert.isTrue(cluster.isReady("p1"))
    yield* sleep(6)
  }
  yield* cluster.settle()
  assert.isAtMost(cluster.maxMembers, 7)
  assert.strictEqual(cluster.minVoters, 5)
})

scenario("finishes a replacement whose leader is killed", function*(cluster) {
  yield* cluster.begin(3)
  const leader = cluster.leader?.pod ?? assert.fail("no leader")
  yield* cluster.swapVolume(leader === "p2" ? "p1" : "p2", cluster.emptyVolume(300))
  yield* cluster.until("a successor", () => cluster.maxMembers === 4, 0.01)
  yield* cluster.kill(leader)
  yield* cluster.settle()
  assert.strictEqual(cluster.minVoters, 3)
})

scenario("makes a pod with another cluster's volume wait", function*(cluster) {
  yield* cluster.begin(3)
  const foreign = cluster.volumeOf("p2")
  for (const name of names(3)) yield* cluster.swapVolume(name)
  cluster.expectedClusters = 2
  cluster.acknowledged.length = 0
  yield* cluster.begin(3)
  const own = yield* cluster.swapVolume("p2", foreign)
  yield* cluster.stays("p0 p1 p2")
  assert.isFalse(cluster.isReady("p2"))
  assert.include(cluster.logOf("p2"), "another cluster")
  yield* cluster.swapVolume("p2", own)
  yield* cluster.settle()
})
