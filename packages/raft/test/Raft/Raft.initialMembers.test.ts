/** Tests that a cluster is created only once all of its initial members agree. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Logger } from "effect"
import { Locks, MemoryStorage, Raft } from "effect-raft"
import * as TestNodes from "../../../../test/fixtures/TestNodes.ts"

it.effect("new nodes wait for a stopped member that has the data, and name it", () => {
  const lines: Array<string> = []
  return Effect.gen(function*() {
    const nodes = yield* TestNodes.make({ ids: ["n1"] })
    yield* TestNodes.result((yield* nodes.awaitLeader).raft.propose(TestNodes.bytes("kept")))
    yield* nodes.stop("n1")
    for (const id of ["n2", "n3"]) yield* nodes.start(id, ["n1", "n2", "n3"].map(TestNodes.member))
    yield* TestNodes.elapse(Effect.void, 30_000)
    for (const { id, raft } of nodes.running()) {
      assert.isUndefined((yield* raft.status).leader)
      assert.include(
        lines.join("\n"),
        `${id} creates a cluster only once every initial member agrees, and waits for n1`
      )
    }
  }).pipe(Effect.scoped, Effect.provide(Logger.layer([Logger.make(({ message }) => lines.push(String(message)))])))
})

it.effect("a scenario may begin by stopping its nodes, and go on with a quorum", () =>
  TestCluster.scenario(
    Locks.layer,
    Effect.fn(function*(cluster) {
      for (const id of ["n1", "n2", "n3"]) yield* cluster.node(id).kill
      for (const id of ["n1", "n2"]) yield* cluster.start(id)
      assert.strictEqual((yield* cluster.leader.run(Raft.Raft.use((raft) => raft.status))).role, "leader")
    })
  ).pipe(Effect.provide(Logger.layer([]))))

it.effect("the nodes of a scenario create no second cluster after they lose their disks", () =>
  TestCluster.scenario(
    (options) => options.id === "n1" ? Locks.layer(options) : Layer.provide(Locks.layer(options), MemoryStorage.layer),
    Effect.fn(function*(cluster) {
      yield* Effect.sleep("20 seconds")
      for (const id of ["n1", "n2", "n3"]) yield* cluster.node(id).kill
      for (const id of ["n2", "n3"]) yield* cluster.start(id)
      yield* Effect.sleep("1 minute")
      assert.isUndefined((yield* cluster.node("n2").run(Raft.Raft.use((raft) => raft.status))).leader)
    })
  ).pipe(Effect.provide(Logger.layer([]))))
