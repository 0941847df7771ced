/** Tests the tokens of a node whose volume is put back to an older copy. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Logger } from "effect"
import { MemoryStorage, type Raft } from "effect-raft"
import { Storage } from "effect-raft/Storage"
import { Fleet, join, send } from "./Fleet.ts"

it.effect("a node on an older volume repeats no token, and renews no grant that it has lost", () => {
  let disk = MemoryStorage.makeDisk()
  const node = (options: Raft.Options) =>
    Layer.provide(Fleet.layer(options), Layer.effect(Storage, Effect.suspend(() => MemoryStorage.make(disk))))
  return TestCluster.scenario(
    node,
    Effect.fn(function*(cluster) {
      yield* cluster.leader.run(join("a"))
      yield* Effect.sleep("1 second")
      const copy = { ...disk, slabs: [...disk.slabs], files: new Map(disk.files), scratch: undefined, isOpen: false }
      const lost = yield* cluster.leader.run(join("a"))
      yield* cluster.node("n1").kill
      MemoryStorage.letGo(disk)
      disk = copy
      yield* cluster.start("n1")
      assert.isAbove((yield* cluster.leader.run(join("a"))).token, lost.token)
      assert.strictEqual(yield* cluster.leader.run(send("alive.renew", lost)), "Ended")
    }),
    { nodes: 1, startDate: "2027-01-01" }
  ).pipe(Effect.provide(Logger.layer([])))
})
