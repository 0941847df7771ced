/** Automatic membership when `replicas` changes. */
import { assert } from "@effect/vitest"
import { sleep } from "./Cluster.ts"
import { scenario } from "./scenario.ts"
import { list, names } from "./StatefulSet.ts"

scenario("grows from 1 to 3", function*(cluster) {
  yield* cluster.begin(1)
  cluster.apply(3)
  yield* cluster.settle()
})

scenario("grows from 1 to 3 once the first pod is back", function*(cluster) {
  yield* cluster.begin(1)
  cluster.unschedulable.add("p0")
  yield* cluster.kill("p0")
  cluster.apply(3)
  yield* sleep(30)
  assert.isUndefined(cluster.leader)
  cluster.unschedulable.clear()
  yield* cluster.settle()
})

scenario("keeps one voter while the third pod is not scheduled", function*(cluster) {
  yield* cluster.begin(1)
  cluster.unschedulable.add("p2")
  cluster.apply(3)
  yield* cluster.stays("p0 p1?")
  cluster.apply(1)
  yield* cluster.settle()
})

scenario("grows from 3 to 5 without a failed write", function*(cluster) {
  yield* cluster.begin(3)
  cluster.apply(5)
  yield* cluster.settle()
  assert.strictEqual(cluster.failedWrites, 0)
})

scenario("shrinks from 5 to 3 in one step, and grows again on the kept volumes", function*(cluster) {
  yield* cluster.begin(5)
  cluster.apply(3)
  yield* cluster.settle()
  yield* sleep(20)
  cluster.apply(5)
  yield* cluster.settle()
})

scenario("shrinks from 5 to 3 in one step without preStop", function*(cluster) {
  cluster.preStop = 0
  yield* cluster.begin(5)
  cluster.apply(3)
  yield* cluster.settle()
})

scenario("shrinks from 5 to 3 without a failed write if the list shrinks first", function*(cluster) {
  yield* cluster.begin(5)
  cluster.apply(5, list(3))
  yield* cluster.settle("p0 p1 p2 p3? p4?")
  cluster.apply(3)
  yield* cluster.settle()
  assert.strictEqual(cluster.failedWrites, 0)
})

scenario("shrinks from 3 to 1 if the list shrinks first, and grows again", function*(cluster) {
  yield* cluster.begin(3)
  cluster.apply(3, list(1))
  yield* cluster.settle("p0 p1? p2?")
  cluster.apply(1)
  yield* cluster.settle()
  cluster.apply(3)
  yield* cluster.settle()
})

scenario("has no quorum after 3 to 1 in one step, until the replicas return", function*(cluster) {
  yield* cluster.begin(3)
  cluster.apply(1)
  yield* sleep(40)
  assert.isUndefined(cluster.leader)
  assert.include(cluster.logOf("p0"), "replicas")
  cluster.apply(3, list(1))
  yield* cluster.settle("p0 p1? p2?")
  cluster.apply(1)
  yield* cluster.settle()
})

scenario("grows, heals and shrinks under OrderedReady", function*(cluster) {
  cluster.policy = "OrderedReady"
  yield* cluster.begin(1)
  cluster.apply(3)
  yield* cluster.settle()
  yield* cluster.swapVolume("p0")
  yield* cluster.settle()
  cluster.apply(5)
  yield* cluster.settle()
  cluster.apply(3)
  yield* cluster.settle()
})

scenario("asks for Parallel when OrderedReady withholds the peers of a new cluster", function*(cluster) {
  cluster.policy = "OrderedReady"
  cluster.apply(3)
  yield* sleep(40)
  assert.strictEqual(cluster.origins.size, 0)
  assert.include(cluster.logOf("p0"), "Parallel")
  cluster.policy = "Parallel"
  yield* cluster.settle()
})

scenario("asks for Parallel when OrderedReady withholds the quorum after an outage", function*(cluster) {
  yield* cluster.begin(3)
  cluster.policy = "OrderedReady"
  for (const name of names(3)) yield* cluster.delete(name)
  yield* sleep(40)
  assert.include(cluster.logOf("p0"), "Parallel")
  cluster.policy = "Parallel"
  yield* cluster.settle()
})

scenario("asks for the replicas, not a recovery, when a volume is lost during 5 to 3 in one step", function*(cluster) {
  yield* cluster.begin(5)
  cluster.preStop = 0
  cluster.apply(3)
  yield* cluster.swapVolume("p2")
  yield* sleep(15)
  assert.include(cluster.logOf("p2"), "omits the voters p3, p4")
  cluster.apply(5, list(3))
  yield* cluster.settle("p0 p1 p2 p3? p4?")
})

scenario("asks for a restart of the old pods when it grows onto new addresses", function*(cluster) {
  yield* cluster.begin(1)
  cluster.apply(3, list(3, "b"), "b")
  yield* cluster.stays("p0")
  assert.include(cluster.logOf("p2"), "restart them with this list")
  yield* cluster.delete("p0")
  yield* cluster.settle()
})
