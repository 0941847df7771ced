import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { Locks, MemoryNetwork, MemoryStorage, Part, Raft, Replicated, StateMachine } from "effect-raft"
import { TestClock, TestConsole } from "effect/testing"
import * as TestNodes from "../../../../test/fixtures/TestNodes.ts"

const { bytes, member, result, seeded } = TestNodes

const finish = <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.flatten(result(effect))

const counter = () => {
  let count = 0
  return StateMachine.make({ apply: () => ++count, read: () => count })
}

describe("a state machine without snapshots", () => {
  it.effect("keeps its log, from which restarted and new members catch up", () =>
    seeded(Effect.gen(function*() {
      const config = { snapshotEntries: 5, snapshotBytes: 10, entriesKept: 1 }
      const nodes = yield* TestNodes.make({ ids: ["n1"], config, machine: counter })
      const { raft } = yield* nodes.awaitLeader
      yield* finish(Effect.replicateEffect(raft.propose(bytes("add")), 20))
      assert.include((yield* Effect.flip(raft.snapshot)).message, "lacks `snapshot`")

      yield* nodes.stop("n1")
      yield* Effect.forEach(["n1", "n2"], (id) => nodes.start(id))
      yield* finish((yield* nodes.awaitLeader).raft.addVoter(member("n2")))

      for (const { raft } of nodes.running()) {
        assert.strictEqual(yield* finish(raft.read("count")), 20)
        assert.deepInclude(yield* raft.status, { first: 1, snapshot: 0 })
      }
      assert.notInclude((yield* TestConsole.logLines).join(), "snapshot")
    })))

  it.effect("does not continue from an empty state if an earlier version took a snapshot", () =>
    seeded(Effect.gen(function*() {
      let isLater = false
      const nodes = yield* TestNodes.make({ machine: (_, machine) => isLater ? counter() : machine })
      const { id, raft } = yield* nodes.awaitLeader
      yield* finish(Effect.andThen(raft.propose(bytes("add")), raft.snapshot))
      yield* nodes.stop(id)
      isLater = true
      yield* nodes.start(id)
      yield* TestClock.adjust(2000)

      assert.include((yield* nodes.get(id).raft.explain()).blocked, "lacks `restore`")
    })))

  it("cannot omit only `restore`", () => {
    const functions = { apply: () => 0, read: () => 0, snapshot: () => bytes("") }
    assert.throws(() => Reflect.apply(StateMachine.make, undefined, [functions]), "needs `restore`")
  })

  class Count extends Context.Service<Count, Part.Access>()("test/Count") {}
  const part = Part.make({
    id: Count.key,
    provides: Count,
    open: Effect.sync(() => ({ machine: counter(), connect: (client: Part.Access) => Effect.succeed({ client }) }))
  })
  const options = { id: "n1", bootstrap: { members: [member("n1")] } }
  const memory = Layer.merge(MemoryStorage.layer, Layer.provide(MemoryNetwork.layerTransport, MemoryNetwork.layer()))

  it.effect("runs as the only part of a node", () =>
    Effect.gen(function*() {
      assert.strictEqual(yield* finish((yield* Count).propose("add")), 1)
      assert.include((yield* Effect.flip((yield* Raft.Raft).snapshot)).message, "lacks `snapshot`")
    }).pipe(Effect.provide(Layer.provide(Replicated.node([part], options), memory))))

  it.effect("is rejected beside other services", () =>
    Effect.gen(function*() {
      const node = Layer.build(Layer.provide(Replicated.node([part, Locks.layer], options), memory))
      assert.include(String(yield* Effect.catchDefect(node, Effect.succeed)), "test/Count needs `snapshot`")
    }))
})
