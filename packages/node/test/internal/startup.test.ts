/** How a node waits to start, on an in-memory network. */
import { assert, it } from "@effect/vitest"
import { Context, Effect, Exit, Fiber, Layer, Scope } from "effect"
import { MemoryNetwork, MemoryStorage, Raft, RaftConfig } from "effect-raft"
import { TestClock } from "effect/testing"
import * as Logs from "../../../../test/fixtures/Logs.ts"
import * as Hosts from "../../src/internal/hosts.ts"
import * as Startup from "../../src/internal/startup.ts"

it.effect("a node that has been added logs the progress of its snapshot, and the loss of its leader", () =>
  Effect.gen(function*() {
    const lines: Array<string> = []
    const network = Layer.succeed(MemoryNetwork.MemoryNetwork, MemoryNetwork.make({ delay: [200, 200] }))
    const start = (node: Raft.Options) =>
      Startup.layer(Hosts.ofServices([]), {
        node,
        layers: Layer.mergeAll(
          Layer.fresh(MemoryStorage.layer),
          Layer.provide(MemoryNetwork.layerTransport, network),
          Layer.orDie(RaftConfig.layer({ entriesKept: 1, snapshotChunkBytes: 1 }))
        )
      }).pipe(
        Layer.provide(Logs.into(lines)),
        Layer.build,
        Effect.forkScoped
      )
    const lastWait = () => lines.findLast((line) => line.startsWith("n2 is waiting")) ?? ""
    const scope = yield* Scope.fork(yield* Effect.scope)
    const bootstrap = { members: [{ id: "n1", address: "n1:1" }] }
    const first = yield* Scope.provide(start({ id: "n1", bootstrap }), scope)
    yield* start({ id: "n2" })
    yield* TestClock.adjust("9 seconds")
    assert.include(lastWait(), "effect-raft add")

    const raft = Context.get(yield* Fiber.join(first), Raft.Raft)
    yield* Effect.forkScoped(Effect.andThen(raft.snapshot, raft.addLearner({ id: "n2", address: "n2:1" })))
    yield* TestClock.adjust("4 seconds")
    assert.match(lastWait(), /to start: n2 has received [1-9]\d* of \d+ bytes \(\d+%\) of the leader's snapshot$/)

    yield* Effect.forkScoped(Scope.close(scope, Exit.void))
    yield* TestClock.adjust("40 seconds")
    assert.match(lastWait(), /snapshot; it has lost its leader/)
  }))

it.effect("empty nodes create no cluster without an initial member, and say for whom they wait", () =>
  Effect.gen(function*() {
    const lines: Array<string> = []
    const network = Layer.succeed(MemoryNetwork.MemoryNetwork, MemoryNetwork.make())
    const members = ["n1", "n2", "n3"].map((id) => ({ id, address: `${id}:1` }))
    const start = (id: string) =>
      Startup.layer(Hosts.ofServices([]), {
        node: { id, bootstrap: { members } },
        layers: Layer.merge(Layer.fresh(MemoryStorage.layer), Layer.provide(MemoryNetwork.layerTransport, network)),
        deployment: { database: ":memory:", peers: undefined, address: `${id}:1`, directory: id }
      }).pipe(Layer.provide(Logs.into(lines)), Layer.build, Effect.forkScoped)
    const nodes = [yield* start("n2"), yield* start("n3")]
    yield* TestClock.adjust("20 seconds")
    for (const node of nodes) assert.isUndefined(node.pollUnsafe())
    for (const id of ["n2", "n3"]) {
      const line = lines.findLast((line) => line.startsWith(`${id} is waiting`)) ?? ""
      assert.include(line, `to start: ${id} creates a cluster only once every initial member agrees, and waits for n1`)
    }

    nodes.push(yield* start("n1"))
    yield* TestClock.adjust("5 seconds")
    for (const node of nodes) assert.strictEqual(node.pollUnsafe()?._tag, "Success")
  }))

it.effect("the fiber that calls Raft.ready runs as long as the node, so that its promise about stale queries holds", () =>
  Effect.gen(function*() {
    let caller: Fiber.Fiber<unknown, unknown> | undefined
    const wait = Effect.withFiber((fiber) => {
      caller = fiber
      return Raft.ready
    })
    const node = Startup.layer(Hosts.ofServices([]), {
      node: { id: "n1", bootstrap: { members: [{ id: "n1", address: "n1:1" }] } },
      layers: Layer.mergeAll(MemoryStorage.layer, Layer.provide(MemoryNetwork.layerTransport, MemoryNetwork.layer())),
      join: Effect.succeed({ wait, reason: () => undefined })
    })
    const scope = yield* Scope.fork(yield* Effect.scope)
    const build = yield* Effect.forkChild(Layer.buildWithScope(node, scope))
    yield* TestClock.adjust("1 second")
    yield* Fiber.join(build)
    assert.isUndefined(caller!.pollUnsafe())
    yield* Effect.forkChild(Scope.close(scope, Exit.void))
    yield* TestClock.adjust("10 seconds")
    assert.isDefined(caller!.pollUnsafe())
  }))
