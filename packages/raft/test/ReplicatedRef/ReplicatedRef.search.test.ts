/** Tests `ReplicatedRef` with local and remote callers, while nodes fail. */
import * as Simulation from "@effect-raft/testing/Simulation"
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Exit, Fiber, Layer, Option, pipe, Random, Schema, Stream } from "effect"
import * as Locks from "effect-raft/Locks"
import type * as Raft from "effect-raft/Raft"
import { Unknown } from "effect-raft/RaftError"
import * as Replicated from "effect-raft/Replicated"
import * as ReplicatedRef from "effect-raft/ReplicatedRef"
import { Transport } from "effect-raft/Transport"

class Count extends ReplicatedRef.Service<Count>()("app/Count", { schema: Schema.Int, initial: 0 }) {}
class Session extends ReplicatedRef.Service<Session>()("app/Session", {
  schema: Schema.Option(Schema.Struct({ id: Schema.Finite, since: Schema.Date })),
  initial: Option.none()
}) {}

const node = (options: Raft.Options) => Replicated.node([Locks.layer, Count.layer, Session.layer], options)
const ids = ["n1", "n2", "n3"] as const

type Cluster = TestCluster.ScenarioCluster<Count | Session | Locks.Locks>

const spawnClient = <A, E>(cluster: Cluster, name: string, program: Effect.Effect<A, E, Count | Session>) => {
  const client = Replicated.client([Count, Session], { members: ids.map((id) => ({ id, address: id })) }).pipe(
    Layer.provide(Layer.succeed(Transport, Transport.of({ join: cluster.network.join })))
  )
  return Simulation.spawn(name, Effect.provide(program, client))
}

const increase = (value: number) => value + 1

describe("ReplicatedRef", () => {
  it.effect("has the functions of a SynchronizedRef, data-first and data-last", () =>
    TestCluster.scenario(node, (cluster) =>
      cluster.node("n2").run(Effect.gen(function*() {
        const count = yield* Count
        yield* ReplicatedRef.set(count, 1)
        yield* ReplicatedRef.update(count, increase)
        yield* pipe(count, ReplicatedRef.updateEffect((value) => Effect.succeed(value + 1)))
        assert.strictEqual(yield* ReplicatedRef.get(count), 3)
        assert.strictEqual(yield* ReplicatedRef.getAndSet(count, 10), 3)
        assert.strictEqual(yield* pipe(count, ReplicatedRef.updateAndGet(increase)), 11)
        assert.strictEqual(yield* ReplicatedRef.getAndUpdate(count, increase), 11)
        assert.strictEqual(yield* ReplicatedRef.updateAndGetEffect(count, (value) => Effect.succeed(value + 1)), 13)
        assert.strictEqual(yield* ReplicatedRef.getAndUpdateEffect(count, (value) => Effect.succeed(value + 1)), 13)
        assert.strictEqual(yield* pipe(count, ReplicatedRef.modify((value) => [`was ${value}`, 0])), "was 14")
        const failure = yield* Effect.flip(ReplicatedRef.modifyEffect(count, () => Effect.fail("no" as const)))
        assert.strictEqual(failure, "no")
        assert.strictEqual(yield* Effect.flatMap(Count, ReplicatedRef.get), 0)
      }))))

  it.effect("writes a value that the function mutated and returned, but not an unchanged one", () =>
    TestCluster.scenario(node, (cluster) =>
      cluster.leader.run(Effect.gen(function*() {
        const session = yield* Session
        yield* ReplicatedRef.set(session, Option.some({ id: 1, since: new Date(0) }))
        yield* ReplicatedRef.update(session, (value) => {
          Option.getOrThrow(value).since.setTime(5)
          return value
        })
        assert.strictEqual(Option.getOrThrow(yield* ReplicatedRef.get(session)).since.getTime(), 5)
        const readOnly: typeof session = { ...session, Write: () => Effect.die("the value is unchanged") }
        yield* ReplicatedRef.update(readOnly, (value) => value)
      }))))

  it.effect("writes a value in which the function only reordered a collection", () => {
    const schema = Schema.Struct({ recent: Schema.ReadonlySet(Schema.String) })
    class Cache extends ReplicatedRef.Service<Cache>()("app/Cache", { schema, initial: { recent: new Set("ab") } }) {}
    return TestCluster.scenario(Cache.layer, (cluster) =>
      cluster.leader.run(Effect.gen(function*() {
        const cache = yield* Cache
        yield* ReplicatedRef.update(cache, (value) => {
          if (value.recent instanceof Set && value.recent.delete("a")) value.recent.add("a")
          return value
        })
        assert.deepStrictEqual([...(yield* ReplicatedRef.get(cache)).recent], ["b", "a"])
      })))
  })

  it.effect("gives remote clients the fields of a later union member", () => {
    const members = [Schema.Struct({ a: Schema.Int }), Schema.Struct({ a: Schema.Int, b: Schema.Int })] as const
    class Shape extends ReplicatedRef.Service<Shape>()("app/Shape", {
      schema: Schema.Union(members),
      initial: { a: 1, b: 2 }
    }) {}
    return TestCluster.scenario(Shape.layer, (cluster) =>
      Effect.gen(function*() {
        const shape = yield* Shape
        assert.deepStrictEqual(yield* ReplicatedRef.get(shape), { a: 1, b: 2 })
        const written = yield* Effect.exit(ReplicatedRef.set(shape, { a: 3, b: 4 }))
        assert.match(String(written), /would lose fields/)
        assert.deepStrictEqual(yield* ReplicatedRef.get(shape), { a: 1, b: 2 })
      }).pipe(Effect.provide(
        Replicated.client([Shape], { members: ids.map((id) => ({ id, address: id })) }).pipe(
          Layer.provide(Layer.succeed(Transport, Transport.of({ join: cluster.network.join })))
        )
      )))
  })

  it.effect("rejects an update by an older client that would erase a field", () => {
    const count = { count: Schema.Int, meta: Schema.Struct({}) }
    const initial = { count: 0, meta: { by: "ann" } }
    class Older extends ReplicatedRef.Service<Older>()("app/Config", { schema: Schema.Struct(count), initial }) {}
    class Newer extends ReplicatedRef.Service<Newer>()("app/Config", {
      schema: Schema.Struct({ ...count, owner: Schema.optionalKey(Schema.String) }),
      initial
    }) {}
    return TestCluster.scenario(Newer.layer, (cluster) =>
      Effect.gen(function*() {
        const older = yield* Older
        const add = ReplicatedRef.update(older, (value) => ({ ...value, count: value.count + 1 }))
        yield* add
        yield* cluster.leader.run(Newer.use(ReplicatedRef.update((value) => ({ ...value, owner: "bob" }))))
        assert.match(String(yield* Effect.exit(add)), /Busy.*owner/s)
        assert.deepStrictEqual(yield* ReplicatedRef.get(older), { ...initial, count: 1 })
        const stored = yield* cluster.leader.run(Newer.use(ReplicatedRef.get))
        assert.deepStrictEqual(stored, { ...initial, count: 1, owner: "bob" })
      }).pipe(Effect.provide(
        Replicated.client([Older], { members: ids.map((id) => ({ id, address: id })) }).pipe(
          Layer.provide(Layer.succeed(Transport, Transport.of({ join: cluster.network.join })))
        )
      )))
  })

  it.effect("allows clocks and randomness, because a function runs on the caller's node", () =>
    TestCluster.scenario(node, (cluster) =>
      Effect.gen(function*() {
        const newSession = Effect.gen(function*() {
          return Option.some({ id: yield* Random.next, since: new Date(yield* Clock.currentTimeMillis) })
        })
        const written = yield* cluster.node("n1").run(
          Effect.flatMap(Session, ReplicatedRef.updateAndGetEffect(() => newSession))
        )
        yield* cluster.leader.kill
        for (const id of ids) yield* cluster.start(id)
        for (const id of ids) {
          assert.deepStrictEqual(yield* cluster.node(id).run(Effect.flatMap(Session, ReplicatedRef.get)), written)
        }
      })))

  it.effect("applies each concurrent update once, and runs each function at most twice", () =>
    TestCluster.scenario(node, (cluster) =>
      Effect.gen(function*() {
        const runs = new Map<string, number>()
        const add = (name: string, millis: number) =>
          Effect.flatMap(Count, (count) =>
            ReplicatedRef.updateEffect(count, (value) => {
              runs.set(name, (runs.get(name) ?? 0) + 1)
              return Effect.as(Effect.sleep(millis), value + 1)
            }))
        const workers = yield* Effect.forEach(["w1", "w2"], (name) => spawnClient(cluster, name, add(name, 5000)))
        const names = Array.from({ length: 10 }, (_, i) => i)
        const onNode = (id: string) =>
          Effect.forEach(names, (i) => cluster.node(id).run(add(`${id} ${i}`, i)), {
            concurrency: "unbounded"
          })
        yield* Effect.forEach(ids, onNode, { concurrency: "unbounded" })
        for (const { exit } of workers) assert.isTrue(Exit.isSuccess(yield* exit))
        assert.strictEqual(yield* cluster.leader.run(Effect.flatMap(Count, ReplicatedRef.get)), 32)
        assert.isAtMost(Math.max(...runs.values()), 2)
      })))

  it.effect("does not let fast callers starve a slow caller", () =>
    TestCluster.scenario(node, (cluster) =>
      Effect.gen(function*() {
        const fast = Effect.flatMap(Count, ReplicatedRef.update(increase))
        const storm = yield* Effect.forEach(
          ids,
          (id) => Effect.forkChild(cluster.node(id).run(Effect.forever(Effect.andThen(fast, Effect.sleep(50)))))
        )
        yield* Effect.sleep(100)
        const slow = Effect.flatMap(
          Count,
          ReplicatedRef.modifyEffect((value) => Effect.as(Effect.sleep("4 seconds"), ["done", value + 1] as const))
        )
        assert.strictEqual(yield* cluster.node("n3").run(Effect.timeout(slow, "30 seconds")), "done")
        yield* Fiber.interruptAll(storm)
      })))

  it.effect("recovers within seconds after the caller whose turn it is crashes or cancels", () =>
    TestCluster.scenario(node, (cluster) =>
      Effect.gen(function*() {
        const update = (millis: number) =>
          Effect.flatMap(Count, ReplicatedRef.updateEffect((value) => Effect.as(Effect.sleep(millis), value + 1)))
        const dying = yield* spawnClient(cluster, "dying", update(60_000))
        yield* Effect.sleep(1000)
        yield* cluster.leader.run(update(0))
        // Its first attempt conflicts, so it queues and computes the next value in its turn.
        yield* Effect.sleep("62 seconds")
        const waiting = yield* Effect.forkChild(cluster.leader.run(update(0)))
        yield* Effect.sleep("5 seconds")
        assert.isUndefined(waiting.pollUnsafe(), "it is the other caller's turn")
        yield* dying.kill
        yield* Effect.timeout(Fiber.join(waiting), "5 seconds")
        assert.strictEqual(yield* cluster.leader.run(Effect.flatMap(Count, ReplicatedRef.get)), 2)
      })))

  it.effect("emits each distinct value and nothing else", () =>
    TestCluster.scenario(node, (cluster) =>
      Effect.gen(function*() {
        const seen: Array<number> = []
        const watching = yield* Effect.forkChild(
          cluster.node("n1").run(
            Effect.flatMap(
              Count,
              (count) =>
                Stream.runForEach(ReplicatedRef.changes(count), (value) => Effect.sync(() => void seen.push(value)))
            )
          )
        )
        for (const value of [1, 1, 2]) {
          yield* Effect.sleep(1000)
          yield* cluster.node("n2").run(Effect.flatMap(Count, ReplicatedRef.set(value)))
        }
        yield* Effect.sleep(1000)
        yield* Fiber.interrupt(watching)
        assert.deepStrictEqual(seen, [0, 1, 2])
      })))

  it.effect("never reruns a function whose value may have been written", () =>
    TestCluster.scenario(node, (cluster) =>
      cluster.leader.run(Effect.gen(function*() {
        const count = yield* Count
        const unknown = new Unknown({ position: undefined })
        let runs = 0
        const update = ReplicatedRef.update((value: number) => {
          runs++
          return value + 1
        })
        const lost = { ...count, Write: () => Effect.fail(unknown) }
        assert.strictEqual(yield* Effect.flip(update(lost)), unknown)
        assert.strictEqual(runs, 1)
        const silent = { ...count, Read: () => Effect.fail(unknown) }
        assert.strictEqual((yield* Effect.flip(update(silent)))._tag, "Busy", "nothing was changed")
        assert.strictEqual(runs, 1)
      }))))
})
