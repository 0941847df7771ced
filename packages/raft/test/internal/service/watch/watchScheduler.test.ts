import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Exit, Fiber, HashMap, Layer, Option, Random, Schema, Stream } from "effect"
import * as MemoryNetwork from "effect-raft/MemoryNetwork"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import * as Replicated from "effect-raft/Replicated"
import { TestClock } from "effect/testing"
import { ChangeNotifier } from "../../../../src/internal/commands/changes/changeNotifier.ts"
import { noResult, type Rerun, RerunBatch } from "../../../../src/internal/service/definition/localQueries.ts"
import * as Selector from "../../../../src/internal/service/watch/selector.ts"
import { WatchScheduler } from "../../../../src/internal/service/watch/watchScheduler.ts"
import * as WatchStream from "../../../../src/internal/service/watch/watchStream.ts"

/**
 * A state of indexed numbers, and a node that serves queries for them. A query throws if its number is negative. `work`
 * is called on each rerun.
 */
const node = (size: number, work: () => void = () => {}) => {
  const feed = new ChangeNotifier()
  const values = Array.from({ length: size }, () => 0)
  let revision = 0
  /** The number of query reruns, excluding first runs. */
  let runs = 0
  /** The number of read requests to the node. */
  let reads = 0
  const rerun: Rerun = ({ payload }, last) => {
    if (last.revision === revision) return last
    if (last !== noResult) {
      runs++
      work()
    }
    const result = values[Number(payload)] ?? 0
    if (result < 0) throw new Error("there is no such number")
    return { revision, value: result }
  }
  const read = (query: unknown) =>
    Effect.sync(() => {
      reads++
      return query instanceof RerunBatch ? query.run(rerun) : assert.fail()
    })
  const set = (i: number, value: number) => {
    values[i] = value
    revision++
    feed.restored({ term: 1, index: revision }, [])
  }
  const watches = new WatchScheduler({ feed, read })
  const watch = (i: number) => WatchStream.results({ feed, read, watches }, { tag: "Get", payload: i, options: {} })
  return { set, values, watch, watches, runs: () => runs, reads: () => reads }
}

describe("queries that are watched together", () => {
  it.effect("all receive their latest result, however slow their consumers are", () =>
    Effect.gen(function*() {
      const { set, values, watch } = node(40)
      const seen = new Map<number, unknown>()
      // Some consumers resubscribe after every third result.
      const consume = (consumer: number) =>
        Effect.forever(Stream.runForEach(
          Stream.take(watch(consumer % values.length), consumer % 2 === 0 ? 3 : 1000),
          (value) => {
            seen.set(consumer, value)
            return Effect.flatMap(Random.nextIntBetween(0, 20), (delay) => Effect.sleep(delay))
          }
        ))
      for (let consumer = 0; consumer < 100; consumer++) yield* Effect.forkChild(consume(consumer))
      for (let value = 1; value <= 500; value++) {
        set(yield* Random.nextIntBetween(0, values.length - 1), value)
        if (value % 3 === 0) yield* TestClock.adjust(yield* Random.nextIntBetween(0, 3))
      }
      yield* TestClock.adjust(100)
      for (const [consumer, value] of seen) assert.strictEqual(value, values[consumer % values.length], `${consumer}`)
      assert.strictEqual(seen.size, 100)
    }).pipe(Random.withSeed("watches")))

  it.effect("continue when a watcher leaves and when a query throws", () =>
    Effect.gen(function*() {
      const { set, watch } = node(4)
      const last = (i: number) => Effect.forkChild(Stream.runLast(Stream.take(watch(i), 2)))
      const watchers = yield* Effect.forEach([0, 1, 2, 3], last)
      yield* TestClock.adjust(1)
      const [first, failing, ...others] = watchers
      yield* Fiber.interrupt(first ?? assert.fail())
      set(1, -1)
      yield* TestClock.adjust(1)
      assert.isTrue(Exit.isFailure(yield* Fiber.await(failing ?? assert.fail())))
      set(2, 5)
      set(3, 5)
      yield* TestClock.adjust(1)
      for (const other of others) assert.deepStrictEqual(yield* Fiber.join(other), Option.some(5))
    }))

  it.effect("deliver a result that one consumer already has to all consumers still waiting for it", () =>
    Effect.gen(function*() {
      const { set, values, watches } = node(1)
      const getQuery = { tag: "Get", payload: 0 }
      const early = yield* Effect.forkChild(watches.next(getQuery, { revision: 0, version: 0, value: 0 }))
      yield* TestClock.adjust(1)
      set(0, 5)
      // This consumer ran the query itself, before the others were notified.
      const own = { revision: 1, version: 1, value: 5 }
      const late = yield* Effect.forkChild(watches.next(getQuery, own), { startImmediately: true })
      yield* TestClock.adjust(1)
      assert.strictEqual((yield* Fiber.join(early)).value, 5)
      set(0, 6)
      yield* TestClock.adjust(1)
      assert.deepStrictEqual([(yield* Fiber.join(late)).value, values], [6, [6]])
    }))

  it.effect("run once per change, and not without a change", () =>
    Effect.gen(function*() {
      const { reads, runs, set, watch } = node(10)
      for (let i = 0; i < 10; i++) yield* Effect.forkChild(Stream.runDrain(watch(i)))
      yield* TestClock.adjust(1)
      assert.deepStrictEqual([runs(), reads()], [0, 10])
      set(3, 7)
      yield* TestClock.adjust(1)
      assert.deepStrictEqual([runs(), reads()], [10, 11])
      yield* TestClock.adjust(1000)
      assert.deepStrictEqual([runs(), reads()], [10, 11])
    }))

  it.effect("are updated whenever another watcher of the same or a different query leaves", () =>
    Effect.gen(function*() {
      for (let yields = 0; yields < 12; yields++) {
        const { set, watch } = node(2)
        const last = (i: number) => Effect.forkChild(Stream.runLast(Stream.take(watch(i), 2)))
        // Watchers are woken in batches. A watcher that leaves before it is woken must not block the others.
        const watchers = yield* Effect.forEach([...Array.from({ length: 40 }, () => 0), 1], last)
        const leaving = [watchers[32], watchers[0]].filter((each) => each !== undefined)
        yield* TestClock.adjust(1)
        set(0, 1)
        for (let iteration = 0; iteration < yields; iteration++) yield* Effect.yieldNow
        yield* Fiber.interruptAll(leaving)
        set(1, 1)
        yield* Effect.repeat(TestClock.adjust(1), { times: 5 })
        for (const other of watchers.filter((each) => !leaving.includes(each))) {
          assert.deepStrictEqual(other.pollUnsafe(), Exit.succeed(Option.some(1)), `after ${yields} yields`)
        }
      }
    }))

  it.effect("send nothing to a late consumer that already has the current result", () =>
    Effect.gen(function*() {
      const { set, watch, watches } = node(2)
      yield* Effect.forkChild(Stream.runDrain(watch(0)))
      yield* TestClock.adjust(1)
      set(0, 1)
      yield* TestClock.adjust(1)
      const late = yield* Effect.forkChild(
        watches.next({ tag: "Get", payload: 1 }, { revision: 0, version: 0, value: 0 })
      )
      yield* TestClock.adjust(1)
      assert.isUndefined(late.pollUnsafe())
      set(1, 5)
      yield* TestClock.adjust(1)
      assert.strictEqual((yield* Fiber.join(late)).value, 5)
    }))

  it.effect("yield to other fibers, and back off after a long round", () =>
    Effect.gen(function*() {
      const clock = yield* Clock.Clock
      let [cost, spent] = [0n, 0n]
      const { runs, set, watch } = node(100, () => {
        spent += cost
      })
      const busy: Clock.Clock = Object.assign(Object.create(clock), {
        monotonicTimeNanosUnsafe: () => clock.monotonicTimeNanosUnsafe() + spent
      })
      for (let i = 0; i < 100; i++) {
        yield* Effect.forkChild(Effect.provideService(Stream.runDrain(watch(i)), Clock.Clock, busy))
      }
      yield* TestClock.adjust(1)
      set(0, 1)
      yield* TestClock.adjust(1)
      assert.strictEqual(runs(), 100)

      cost = 1_000_000n
      set(0, 2)
      let maxRuns = 0
      for (let iteration = 0; iteration < 1000; iteration++) {
        const before = runs()
        yield* Effect.yieldNow
        maxRuns = Math.max(maxRuns, runs() - before)
      }
      assert.strictEqual(runs(), 200)
      assert.isAtMost(maxRuns, 9)

      set(0, 3)
      yield* TestClock.adjust(199)
      assert.strictEqual(runs(), 200)
      yield* TestClock.adjust(1)
      assert.isAbove(runs(), 200)
    }))

  it.effect("cache at most 16 MiB of results for identical queries", () =>
    Effect.gen(function*() {
      const queried: Array<unknown> = []
      const rerun: Rerun = ({ payload }) => {
        queried.push(payload)
        return { revision: 1, value: "x".repeat(1024 * 1024) }
      }
      const read = (query: unknown) => Effect.sync(() => query instanceof RerunBatch ? query.run(rerun) : assert.fail())
      const watches = new WatchScheduler({ feed: new ChangeNotifier(), read })
      const run = (payload: number) => watches.first({ tag: "Get", payload }, {})
      for (let payload = 0; payload < 20; payload++) yield* run(payload)
      queried.length = 0
      for (const payload of [19, 0]) yield* run(payload)
      assert.deepStrictEqual(queried, [0])
    }))
})

/** The number of runs of each query. */
const runCounts = { best: 0, points: 0 }

class Game extends Replicated.Service<Game>()("app/Game", {
  state: Schema.Struct({ players: Schema.HashMap(Schema.String, Schema.Int), talk: Schema.Array(Schema.String) }),
  commands: {
    Say: Replicated.command({ payload: { text: Schema.String } }),
    Score: Replicated.command({ payload: { name: Schema.String, points: Schema.Int } })
  },
  queries: {
    Best: Replicated.query({ success: Schema.Int }),
    PointsOf: Replicated.query({ payload: { name: Schema.String }, success: Schema.Int })
  }
}) {
  static readonly layer = Game.toLayer(
    { players: HashMap.empty(), talk: [] },
    {
      Say: (game, { text }) => [{ ...game, talk: [...game.talk, text] }, undefined],
      Score: (game, { name, points }) => [{ ...game, players: HashMap.set(game.players, name, points) }, undefined],
      Best: Replicated.select(({ players }) => players, (players) => {
        runCounts.best++
        return Math.max(0, ...HashMap.values(players))
      }),
      PointsOf: Replicated.select(({ players }, { name }) => HashMap.get(players, name), (points) => {
        runCounts.points++
        return Option.getOrElse(points, () => 0)
      })
    }
  )
}

class Visits extends Replicated.Service<Visits>()("app/Visits", {
  state: Schema.Int,
  commands: { Add: Replicated.command({}) },
  queries: {}
}) {
  static readonly layer = Visits.toLayer(0, { Add: (count) => [count + 1, undefined] })
}

describe("a query with a selector", () => {
  const options = { id: "n1", bootstrap: { members: [{ id: "n1", address: "n1" }] } }
  const layers = {
    alone: Game.layer(options),
    "with another service": Replicated.node([Visits.layer, Game.layer], options)
  }
  for (const [name, layer] of Object.entries(layers)) {
    it.effect(`reruns only if the selected value has changed: ${name}`, () =>
      Effect.gen(function*() {
        const game = yield* Game
        const change = Effect.fnUntraced(function*<A, E>(command: Effect.Effect<A, E>) {
          const before = { ...runCounts }
          const fiber = yield* Effect.forkChild(command)
          yield* TestClock.adjust(100)
          yield* Fiber.join(fiber)
          yield* TestClock.adjust(100)
          return [runCounts.best - before.best, runCounts.points - before.points]
        })
        yield* change(game.Score({ name: "ann", points: 1 }))
        const emitted: Array<number> = []
        const emit = (value: number) => Effect.sync(() => void emitted.push(value))
        yield* Effect.forkChild(Stream.runForEach(Replicated.watch(Game, "Best"), emit))
        yield* Effect.forkChild(Stream.runForEach(Replicated.watch(Game, "PointsOf", { name: "ann" }), emit))
        yield* TestClock.adjust(100)
        assert.deepStrictEqual(yield* change(game.Say({ text: "hello" })), [0, 0])
        assert.deepStrictEqual(yield* change(game.Score({ name: "bob", points: 5 })), [1, 0])
        assert.deepStrictEqual(yield* change(game.Score({ name: "ann", points: 3 })), [1, 1])
        assert.deepStrictEqual(emitted, [1, 1, 5, 3])
      }).pipe(
        Effect.provide(layer.pipe(
          Layer.provide([MemoryStorage.layer, MemoryNetwork.layerTransport]),
          Layer.provide(MemoryNetwork.layer())
        )),
        Random.withSeed("parts")
      ))
  }

  it("compares selected arrays and options by the identity of their elements", () => {
    const [one, other] = [{}, {}]
    const same = [
      [one, one],
      [[one, 1], [one, 1]],
      [Option.some(one), Option.some(one)],
      [Option.none(), Option.none()],
      [NaN, NaN]
    ]
    const others = [
      [one, other],
      [[one], [other]],
      [[one], [one, one]],
      [Option.some(one), Option.some(other)],
      [Option.none(), Option.some(one)],
      [undefined, Option.none()],
      [[], {}]
    ]
    for (const [before, after] of same) assert.isTrue(Selector.isSame(before, after))
    for (const [before, after] of others) assert.isFalse(Selector.isSame(before, after))
  })
})
