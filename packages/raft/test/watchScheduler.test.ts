import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Exit, Fiber, HashMap, Layer, Option, Random, Schema, Stream } from "effect"
import * as MemoryNetwork from "effect-raft/MemoryNetwork"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import * as Replicated from "effect-raft/Replicated"
import { TestClock } from "effect/testing"
import { ChangeNotifier } from "../src/internal/commands/changes/changeNotifier.ts"
import { type Rerun, noResult, RerunBatch } from "../src/internal/service/localQueries.ts"
import * as Selector from "../src/internal/service/watch/selector.ts"
import { WatchScheduler } from "../src/internal/service/watch/watchScheduler.ts"
import * as WatchStream from "../src/internal/service/watch/watchStream.ts"

/**
 * A state of named numbers, and a node that answers queries for them. A query throws where the number is negative.
 * `work` is called with each query that runs again.
 */
const node = (size: number, work: () => void = () => {}) => {
  const feed = new ChangeNotifier()
  const values = Array.from({ length: size }, () => 0)
  let revision = 0
  /** How many queries have run again, after their first answers. */
  let runs = 0
  /** How often the node was asked to answer some of them. */
  let reads = 0
  const again: Rerun = ({ payload }, last) => {
    if (last.revision === revision) return last
    if (last !== noResult) {
      runs++
      work()
    }
    const answer = values[Number(payload)] ?? 0
    if (answer < 0) throw new Error("there is no such number")
    return { revision, value: answer }
  }
  const read = (query: unknown) =>
    Effect.sync(() => {
      reads++
      return query instanceof RerunBatch ? query.run(again) : assert.fail()
    })
  const set = (place: number, value: number) => {
    values[place] = value
    revision++
    feed.restored({ term: 1, index: revision }, [])
  }
  const watches = new WatchScheduler({ feed, read })
  const watch = (place: number) =>
    WatchStream.results({ feed, read, watches }, { tag: "Get", payload: place, options: {} })
  return { set, values, watch, watches, runs: () => runs, reads: () => reads }
}

describe("queries that are watched together", () => {
  it.effect("all get their last answer, however slow their consumers are", () =>
    Effect.gen(function*() {
      const { set, values, watch } = node(40)
      const seen = new Map<number, unknown>()
      // Some watch again after each third answer.
      const consume = (consumer: number) =>
        Effect.forever(Stream.runForEach(
          Stream.take(watch(consumer % values.length), consumer % 2 === 0 ? 3 : 1000),
          (value) => {
            seen.set(consumer, value)
            return Effect.flatMap(Random.nextIntBetween(0, 20), (pause) => Effect.sleep(pause))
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

  it.effect("go on when one of those who wait leaves, and when a query throws", () =>
    Effect.gen(function*() {
      const { set, watch } = node(4)
      const last = (place: number) => Effect.forkChild(Stream.runLast(Stream.take(watch(place), 2)))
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

  it.effect("give an answer on that one consumer has to all who still wait for it", () =>
    Effect.gen(function*() {
      const { set, values, watches } = node(1)
      const question = { tag: "Get", payload: 0 }
      const early = yield* Effect.forkChild(watches.next(question, { revision: 0, version: 0, value: 0 }))
      yield* TestClock.adjust(1)
      set(0, 5)
      // It has asked by itself, before the others are told.
      const own = { revision: 1, version: 1, value: 5 }
      const late = yield* Effect.forkChild(watches.next(question, own), { startImmediately: true })
      yield* TestClock.adjust(1)
      assert.strictEqual((yield* Fiber.join(early)).value, 5)
      set(0, 6)
      yield* TestClock.adjust(1)
      assert.deepStrictEqual([(yield* Fiber.join(late)).value, values], [6, [6]])
    }))

  it.effect("run once for each change, and not at all for one that is over", () =>
    Effect.gen(function*() {
      const { reads, runs, set, watch } = node(10)
      for (let place = 0; place < 10; place++) yield* Effect.forkChild(Stream.runDrain(watch(place)))
      yield* TestClock.adjust(1)
      assert.deepStrictEqual([runs(), reads()], [0, 10])
      set(3, 7)
      yield* TestClock.adjust(1)
      assert.deepStrictEqual([runs(), reads()], [10, 11])
      yield* TestClock.adjust(1000)
      assert.deepStrictEqual([runs(), reads()], [10, 11])
    }))

  it.effect("have news whenever another one who waits leaves, for the same answer or for others", () =>
    Effect.gen(function*() {
      for (let turns = 0; turns < 12; turns++) {
        const { set, watch } = node(2)
        const last = (place: number) => Effect.forkChild(Stream.runLast(Stream.take(watch(place), 2)))
        // Not all who have news are woken at once. One who leaves before that must not have to wake the others.
        const watchers = yield* Effect.forEach([...Array.from({ length: 40 }, () => 0), 1], last)
        const leaving = [watchers[32], watchers[0]].filter((each) => each !== undefined)
        yield* TestClock.adjust(1)
        set(0, 1)
        for (let turn = 0; turn < turns; turn++) yield* Effect.yieldNow
        yield* Fiber.interruptAll(leaving)
        set(1, 1)
        yield* Effect.repeat(TestClock.adjust(1), { times: 5 })
        for (const other of watchers.filter((each) => !leaving.includes(each))) {
          assert.deepStrictEqual(other.pollUnsafe(), Exit.succeed(Option.some(1)), `after ${turns} turns`)
        }
      }
    }))

  it.effect("tell nothing to one who comes back late to the answer that it has", () =>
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

  it.effect("leave other code its turn, and rest after a long round", () =>
    Effect.gen(function*() {
      const clock = yield* Clock.Clock
      let [cost, spent] = [0n, 0n]
      const { runs, set, watch } = node(100, () => {
        spent += cost
      })
      const busy: Clock.Clock = Object.assign(Object.create(clock), {
        monotonicTimeNanosUnsafe: () => clock.monotonicTimeNanosUnsafe() + spent
      })
      for (let place = 0; place < 100; place++) {
        yield* Effect.forkChild(Effect.provideService(Stream.runDrain(watch(place)), Clock.Clock, busy))
      }
      yield* TestClock.adjust(1)
      set(0, 1)
      yield* TestClock.adjust(1)
      assert.strictEqual(runs(), 100)

      cost = 1_000_000n
      set(0, 2)
      let most = 0
      for (let turn = 0; turn < 1000; turn++) {
        const before = runs()
        yield* Effect.yieldNow
        most = Math.max(most, runs() - before)
      }
      assert.strictEqual(runs(), 200)
      assert.isAtMost(most, 9)

      set(0, 3)
      yield* TestClock.adjust(199)
      assert.strictEqual(runs(), 200)
      yield* TestClock.adjust(1)
      assert.isAbove(runs(), 200)
    }))

  it.effect("keep at most 16 MiB of answers for those who ask the same", () =>
    Effect.gen(function*() {
      const asked: Array<unknown> = []
      const again: Rerun = ({ payload }) => {
        asked.push(payload)
        return { revision: 1, value: "x".repeat(1024 * 1024) }
      }
      const read = (query: unknown) => Effect.sync(() => query instanceof RerunBatch ? query.run(again) : assert.fail())
      const watches = new WatchScheduler({ feed: new ChangeNotifier(), read })
      const ask = (payload: number) => watches.first({ tag: "Get", payload }, {})
      for (let payload = 0; payload < 20; payload++) yield* ask(payload)
      asked.length = 0
      for (const payload of [19, 0]) yield* ask(payload)
      assert.deepStrictEqual(asked, [0])
    }))
})

/** How often the queries have run. */
const looks = { best: 0, points: 0 }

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
        looks.best++
        return Math.max(0, ...HashMap.values(players))
      }),
      PointsOf: Replicated.select(({ players }, { name }) => HashMap.get(players, name), (points) => {
        looks.points++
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

describe("a query of a part of the state", () => {
  const options = { id: "n1", bootstrap: { members: [{ id: "n1", address: "n1" }] } }
  const layers = {
    alone: Game.layer(options),
    "beside another service": Replicated.node([Visits.layer, Game.layer], options)
  }
  for (const [name, layer] of Object.entries(layers)) {
    it.effect(`runs again only if that part has changed: ${name}`, () =>
      Effect.gen(function*() {
        const game = yield* Game
        const change = Effect.fnUntraced(function*<A, E>(command: Effect.Effect<A, E>) {
          const before = { ...looks }
          const fiber = yield* Effect.forkChild(command)
          yield* TestClock.adjust(100)
          yield* Fiber.join(fiber)
          yield* TestClock.adjust(100)
          return [looks.best - before.best, looks.points - before.points]
        })
        yield* change(game.Score({ name: "ann", points: 1 }))
        const told: Array<number> = []
        const tell = (value: number) => Effect.sync(() => void told.push(value))
        yield* Effect.forkChild(Stream.runForEach(Replicated.watch(Game, "Best"), tell))
        yield* Effect.forkChild(Stream.runForEach(Replicated.watch(Game, "PointsOf", { name: "ann" }), tell))
        yield* TestClock.adjust(100)
        assert.deepStrictEqual(yield* change(game.Say({ text: "hello" })), [0, 0])
        assert.deepStrictEqual(yield* change(game.Score({ name: "bob", points: 5 })), [1, 0])
        assert.deepStrictEqual(yield* change(game.Score({ name: "ann", points: 3 })), [1, 1])
        assert.deepStrictEqual(told, [1, 1, 5, 3])
      }).pipe(
        Effect.provide(layer.pipe(
          Layer.provide([MemoryStorage.layer, MemoryNetwork.layerTransport]),
          Layer.provide(MemoryNetwork.layer())
        )),
        Random.withSeed("parts")
      ))
  }

  it("has another part if a member of an array or an option is another object", () => {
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
