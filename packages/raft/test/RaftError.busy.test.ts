/** Tests the `kind` of `Busy`, and what callers may do after `Busy`. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Schema } from "effect"
import { Locks, type Raft, RaftError, Replicated } from "effect-raft"

const config = { electionTimeout: 500, heartbeatInterval: 75 }

const Add = Replicated.command({ success: Schema.Int })
const add = (total: number) => [total + 1, total + 1] as const

class Older extends Replicated.Service<Older>()("app/Counter", { state: Schema.Int, commands: { Add }, queries: {} }) {}
class Counter extends Replicated.Service<Counter>()("app/Counter", {
  state: Schema.Int,
  commands: { Add, AddNew: Add },
  queries: {}
}) {}
const counter = Counter.toLayer(0, { Add: add, AddNew: add })

const kindOf = <A, E, R>(request: Effect.Effect<A, E, R>) =>
  Effect.map(Effect.flip(request), (error) => error instanceof RaftError.Busy ? error.kind : error)

it("Busy keeps its kind in JSON, and decodes without one", () => {
  const json = Schema.toCodecJson(RaftError.Busy)
  const encoded = Schema.encodeSync(json)(new RaftError.Busy({ kind: "Lagging", retryAfter: 1 }))
  assert.strictEqual(Schema.decodeSync(json)(encoded).kind, "Lagging")
  assert.isUndefined(Schema.decodeSync(json)({ _tag: "Busy", retryAfter: 1 }).kind)
})

it.effect.each(["n1", "n3"])("a fallback sent synchronously after Unsupported is applied while %s leads", (leader) => {
  let isUpgraded = false
  // Both classes have the same key, and the older one runs only on nodes whose client is not used.
  const older = Older.toLayer(0, { Add: add }) as never as typeof counter
  const layer = (options: Raft.Options) => (isUpgraded && options.id === "n3" ? counter : older)(options)
  return TestCluster.scenario(layer, (cluster) =>
    Effect.gen(function*() {
      yield* cluster.leader.run(Counter.use((client) => client.Add()))
      yield* Effect.sleep(1000)
      for (const id of leader === "n3" ? ["n1", "n2", "n3"] : ["n3"]) yield* cluster.node(id).kill
      isUpgraded = true
      yield* cluster.node("n3").isolate
      for (const id of ["n1", "n2", "n3"]) yield* cluster.start(id)
      const call = Counter.use((client) =>
        Effect.catchTag(
          client.AddNew(),
          "Busy",
          (busy) => busy.kind === "Unsupported" ? client.Add() : Effect.fail(busy)
        )
      )
      const caller = yield* Effect.forkChild(cluster.node("n3").run(call))
      yield* Effect.delay(cluster.heal, 100)
      assert.strictEqual(yield* Fiber.join(caller), 2)
    }), { config, members: { [leader]: { priority: 2 } } })
})

it.effect("a diverged member rejects commands as Blocked, and so takes no lock", () =>
  Effect.gen(function*() {
    const layer = (options: Raft.Options) => {
      const Add = (total: number) => add(options.id === "n3" ? total + 1 : total)
      return Replicated.node([Counter.toLayer(0, { Add, AddNew: Add }), Locks.layer], options)
    }
    const found: Array<unknown> = []
    // The scenario itself fails in the end, because the states differ.
    yield* Effect.exit(TestCluster.scenario(layer, (cluster) =>
      Effect.gen(function*() {
        // Opens the session of n3, with which it could still forward commands.
        yield* cluster.node("n3").run(Locks.withLock(Effect.void, "a"))
        yield* cluster.leader.run(Locks.withLock(Counter.use((client) => client.Add()), "a"))
        yield* Effect.sleep("5 seconds")
        found.push(yield* cluster.node("n3").run(kindOf(Locks.withLock(Effect.void, "a"))))
        found.push(yield* cluster.node("n3").run(kindOf(Counter.use((client) => client.Add()))))
        found.push(yield* cluster.node("n1").run(Locks.Locks.use((locks) => locks.Token({ name: "a" }))))
      }), { members: { n1: { priority: 2 } } }))
    assert.deepStrictEqual(found, ["Blocked", "Blocked", undefined])
  }))

it.effect("a member that was rolled back past a command and its state rejects queries as Blocked", () => {
  class Empty extends Replicated.Service<Empty>()("app/Counter", { state: Schema.Null, commands: {}, queries: {} }) {}
  let isRolledBack = false
  const older = Empty.toLayer(null, {}) as never as typeof counter
  const layer = (options: Raft.Options) => Replicated.node([isRolledBack ? older : counter, Locks.layer], options)
  return TestCluster.scenario(layer, (cluster) =>
    Effect.gen(function*() {
      const restart = Effect.andThen(cluster.node("n3").stop, cluster.start("n3"))
      yield* cluster.leader.run(Locks.withLock(Counter.use((client) => client.AddNew()), "a"))
      isRolledBack = true
      yield* Effect.andThen(restart, Effect.sleep("5 seconds"))
      const query = Locks.Locks.use((locks) => locks.Token({ name: "a" }))
      assert.strictEqual(yield* cluster.node("n3").run(kindOf(query)), "Blocked")
      isRolledBack = false
      yield* Effect.andThen(restart, Effect.sleep("5 seconds"))
      assert.isUndefined(yield* cluster.node("n3").run(query))
    }), { config, members: { n1: { priority: 2 } } })
})

it.effect("a full node reports Overloaded, and a node without a leader reports ServicePending", () =>
  TestCluster.scenario(
    (options) => Replicated.node([counter, Locks.layer], options),
    (cluster) =>
      Effect.gen(function*() {
        const adding = Counter.use((client) => client.Add())
        const burst = Effect.replicateEffect(adding, 20, { concurrency: "unbounded" })
        assert.strictEqual(yield* cluster.leader.run(kindOf(burst)), "Overloaded")
        for (const id of ["n1", "n2", "n3"]) yield* cluster.node(id).kill
        yield* cluster.start("n1")
        assert.strictEqual(yield* cluster.node("n1").run(kindOf(Locks.withLock(Effect.void, "a"))), "ServicePending")
        for (const id of ["n2", "n3"]) yield* cluster.start(id)
      }),
    { config: { ...config, maxRequests: 8 } }
  ))
