import * as RunningClock from "@effect-raft/testing/RunningClock"
import { assert, describe, it } from "@effect/vitest"
import { Clock, Context, Effect, Exit, Layer, Schedule, Schema, Scope } from "effect"
import { MemoryNetwork, MemoryStorage, Raft, Replicated } from "effect-raft"

class Counter extends Replicated.Service<Counter>()("test/Counter", {
  state: Schema.Int,
  commands: { Add: Replicated.command({ payload: { amount: Schema.Int }, success: Schema.Int }) },
  queries: {}
}) {
  static readonly layer = Counter.toLayer(0, { Add: (total, { amount }) => [total + amount, total + amount] })
}

const members = ["n1", "n2", "n3"].map((id) => ({ id, address: id }))

const start = Effect.fnUntraced(function*(id: string) {
  const scope = yield* Scope.fork(yield* Effect.scope)
  const layer = Counter.layer({ id, bootstrap: { members } }).pipe(
    Layer.provide(Layer.fresh(MemoryStorage.layer)),
    Layer.provide(MemoryNetwork.layerTransport)
  )
  const services = yield* Layer.buildWithScope(layer, scope)
  return { id, scope, counter: Context.get(services, Counter), raft: Context.get(services, Raft.Raft) }
})

type Node = Effect.Success<ReturnType<typeof start>>

const add = (nodes: ReadonlyArray<Node>) =>
  Effect.firstSuccessOf(
    nodes.map(({ counter, id }) => Effect.map(counter.Add({ amount: 1 }), (total) => ({ id, total })))
  )
    .pipe(
      Effect.retry({
        while: ({ _tag }) => _tag === "NotLeader" || _tag === "Busy",
        schedule: Schedule.spaced("20 millis")
      })
    )

describe("RunningClock", () => {
  it.effect("lets a cluster elect leaders in the usual virtual time", () =>
    Effect.gen(function*() {
      const nodes = yield* Effect.forEach(members, ({ id }) => start(id))
      const first = yield* add(nodes)
      const elected = yield* Clock.currentTimeMillis
      const others = nodes.filter(({ id }) => id !== first.id)
      for (const { id, scope } of nodes) if (id === first.id) yield* Scope.close(scope, Exit.void)
      const second = yield* add(others)
      const replaced = yield* Clock.currentTimeMillis

      assert.deepStrictEqual([first.total, second.total], [1, 2])
      assert.notStrictEqual(second.id, first.id)
      assert.isBelow(elected, 5_000)
      assert.isBelow(replaced - elected, 5_000)
    }).pipe(Effect.provide([MemoryNetwork.layer(), RunningClock.layer])))

  it.effect("runs a minute of heartbeats without a new election", () =>
    Effect.gen(function*() {
      const nodes = yield* Effect.forEach(members, ({ id }) => start(id))
      yield* add(nodes)
      const termOf = Effect.forEach(nodes, ({ raft }) => Effect.map(raft.status, ({ term }) => term))
      const before = yield* termOf
      yield* Effect.sleep("1 minute")

      assert.deepStrictEqual(yield* termOf, before)
    }).pipe(Effect.provide([MemoryNetwork.layer(), RunningClock.layer])))

  it.live("dies without a TestClock", () =>
    Effect.gen(function*() {
      const exit = yield* Effect.exit(Effect.scoped(Layer.build(RunningClock.layer)))
      assert.include(String(exit), "it.effect")
    }))
})

it.effect("RunningClock does not jump to a timeout while a fiber keeps yielding", () =>
  Effect.timeout(Effect.replicateEffect(Effect.yieldNow, 10), "5 seconds").pipe(Effect.provide(RunningClock.layer)))
