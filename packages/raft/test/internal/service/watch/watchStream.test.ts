import { assert, describe, it } from "@effect/vitest"
import type { Context } from "effect"
import { Effect, Equal, Exit, Fiber, Hash, HashMap, Layer, Option, Queue, Random, Schema, Scope, Stream } from "effect"
import * as MemoryNetwork from "effect-raft/MemoryNetwork"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import type * as Raft from "effect-raft/Raft"
import { Busy } from "effect-raft/RaftError"
import * as Replicated from "effect-raft/Replicated"
import { Transport } from "effect-raft/Transport"
import { TestClock } from "effect/testing"
import { settle } from "../../../../../../test/fixtures/VirtualTime.ts"
import { ChangeNotifier } from "../../../../src/internal/commands/changes/changeNotifier.ts"
import { RerunBatch } from "../../../../src/internal/service/definition/localQueries.ts"
import { type Node, WatchScheduler } from "../../../../src/internal/service/watch/watchScheduler.ts"
import * as WatchStream from "../../../../src/internal/service/watch/watchStream.ts"

const watchOn = (node: Node, watched: WatchStream.Watched) =>
  WatchStream.results({ ...node, watches: new WatchScheduler(node) }, watched)

/** The number of query runs. */
let runs = 0

class Board extends Replicated.Service<Board>()("app/Board", {
  state: Schema.HashMap(Schema.String, Schema.Int),
  commands: { Set: Replicated.command({ payload: { name: Schema.String, value: Schema.Int }, success: Schema.Void }) },
  queries: {
    Get: Replicated.query({ payload: { name: Schema.String }, success: Schema.UndefinedOr(Schema.Int) }),
    Sum: Replicated.query({ success: Schema.Int })
  }
}) {
  static readonly layer = Board.toLayer(HashMap.empty(), {
    Set: (board, { name, value }) => [
      Option.getOrUndefined(HashMap.get(board, name)) === value ? board : HashMap.set(board, name, value),
      undefined
    ],
    Get: (board, { name }) => {
      runs++
      return Option.getOrUndefined(HashMap.get(board, name))
    },
    Sum: (board) => HashMap.reduce(board, 0, (sum, value) => sum + value)
  })
}

/** Simulates a state machine whose state has a new revision for each query. */
const reader = (runQuery: () => unknown) => {
  let revision = 0
  const rerun = () => ({ revision: ++revision, value: runQuery() })
  return (query: unknown) => Effect.sync(() => query instanceof RerunBatch ? query.run(rerun) : assert.fail())
}

const ids = ["n1", "n2", "n3"]

const cluster = Effect.gen(function*() {
  const outer = yield* Effect.scope
  const network = MemoryNetwork.make({ seed: 5 })
  const nodes = new Map<string, { readonly context: Context.Context<Board>; readonly scope: Scope.Closeable }>()
  for (const id of ids) {
    const scope = yield* Scope.fork(outer)
    const options: Raft.Options = { id, bootstrap: { members: ids.map((id) => ({ id, address: id })) } }
    const layer = Board.layer(options).pipe(
      Layer.provide(MemoryStorage.layerDisk(MemoryStorage.makeDisk())),
      Layer.provide(Layer.succeed(Transport, Transport.of({ join: network.join })))
    )
    nodes.set(id, { context: yield* Layer.buildWithScope(layer, scope), scope })
  }
  const nodeOf = (id: string) => nodes.get(id) ?? assert.fail("there is no such node")
  return {
    network,
    on: <A, E>(id: string, effect: Effect.Effect<A, E, Board>) => Effect.provide(effect, nodeOf(id).context),
    stop: (id: string) => Scope.close(nodeOf(id).scope, Exit.void)
  }
})

const set = (name: string, value: number) => Effect.flatMap(Board, (board) => board.Set({ name, value }))

const seeded = <A, E, R>(effect: Effect.Effect<A, E, R>) => Random.withSeed(effect, "watch")

describe("a watched query", () => {
  it.effect("emits on every node when its result changes, and only then", () =>
    seeded(Effect.gen(function*() {
      const { on } = yield* cluster
      yield* settle(on("n1", set("a", 1)))
      const emitted = yield* Effect.forEach(ids, (id) =>
        Effect.gen(function*() {
          const queue = yield* Queue.unbounded<number | undefined>()
          const watch = Stream.runForEach(
            Replicated.watch(Board, "Get", { name: "a" }),
            (value) => Queue.offer(queue, value)
          )
          yield* Effect.forkChild(on(id, watch))
          return queue
        }))
      yield* TestClock.adjust(100)
      for (const [name, value] of [["a", 1], ["b", 7], ["a", 2], ["a", 3]] as const) {
        yield* settle(on("n2", set(name, value)))
        yield* TestClock.adjust(100)
      }
      for (const queue of emitted) assert.deepStrictEqual([...yield* Queue.takeAll(queue)], [1, 2, 3])
    })))

  it.effect("needs no payload if the query has no required fields", () =>
    seeded(Effect.gen(function*() {
      const { on } = yield* cluster
      yield* settle(on("n1", set("a", 4)))
      const first = Stream.runHead(Replicated.watch(Board, "Sum"))
      assert.deepStrictEqual(yield* settle(on("n3", first)), Option.some(4))
    })))

  it.effect("does not run while its consumer is busy, or for an unchanged state", () =>
    seeded(Effect.gen(function*() {
      const { on } = yield* cluster
      yield* settle(on("n1", set("a", 1)))
      const before = runs
      const seen: Array<number | undefined> = []
      const slow = Replicated.watch(Board, "Get", { name: "a" }).pipe(
        Stream.runForEach((value) => Effect.andThen(Effect.sync(() => seen.push(value)), Effect.sleep("1 second")))
      )
      yield* Effect.forkChild(on("n1", slow))
      yield* TestClock.adjust(100)
      for (let value = 2; value <= 20; value++) yield* settle(on("n1", set("a", value)))
      assert.deepStrictEqual([seen, runs - before], [[1], 1])
      yield* TestClock.adjust("2 seconds")
      assert.deepStrictEqual([seen, runs - before], [[1, 20], 2])
      yield* settle(on("n1", set("a", 20)))
      yield* TestClock.adjust("2 seconds")
      assert.deepStrictEqual([seen, runs - before], [[1, 20], 2], "the state is the same object")
    })))

  it.effect("runs once for all watchers of the same query", () =>
    seeded(Effect.gen(function*() {
      const { on } = yield* cluster
      yield* settle(on("n1", set("a", 1)))
      const seen: Array<unknown> = []
      const watch = Stream.runForEach(
        Replicated.watch(Board, "Get", { name: "a" }),
        (value) => Effect.sync(() => seen.push(value))
      )
      for (let each = 0; each < 100; each++) yield* Effect.forkChild(on("n1", watch))
      yield* TestClock.adjust(100)
      const before = runs
      yield* settle(on("n1", set("a", 2)))
      for (let iteration = 0; iteration < 100; iteration++) yield* TestClock.adjust(1)

      assert.deepStrictEqual(seen, [...Array.from({ length: 100 }, () => 1), ...Array.from({ length: 100 }, () => 2)])
      assert.strictEqual(runs - before, 1)
    })))

  it.effect("stalls on a partitioned node, and with `maxAge` fails like a stale read", () =>
    seeded(Effect.gen(function*() {
      const { network, on } = yield* cluster
      yield* settle(on("n1", set("a", 1)))
      const watch = (options?: Replicated.QueryOptions) =>
        Effect.forkChild(on("n3", Stream.runDrain(Replicated.watch(Board, "Get", { name: "a" }, options))))
      const [lenient, strict] = [yield* watch(), yield* watch({ maxAge: 2000 })]
      yield* TestClock.adjust("10 seconds")
      assert.isUndefined(strict.pollUnsafe(), "the node is in contact with the leader")
      yield* network.isolate("n3")
      yield* TestClock.adjust("5 seconds")
      assert.isDefined(strict.pollUnsafe())
      assert.strictEqual((yield* Effect.flip(Fiber.join(strict)))._tag, "NotLeader")
      assert.isUndefined(lenient.pollUnsafe())
    })))

  it.effect("fails with the reason when the node stops", () =>
    seeded(Effect.gen(function*() {
      const { on, stop } = yield* cluster
      const watch = yield* Effect.forkChild(on("n2", Stream.runDrain(Replicated.watch(Board, "Sum"))))
      yield* TestClock.adjust("2 seconds")
      assert.isUndefined(watch.pollUnsafe())
      yield* stop("n2")
      assert.strictEqual((yield* Effect.flip(Fiber.join(watch)))._tag, "Fatal")
    })))

  it.effect("runs again if the state changes while it runs", () =>
    Effect.gen(function*() {
      const feed = new ChangeNotifier()
      const values = [1, 2]
      const read = reader(() => {
        feed.restored({ term: 1, index: 1 }, [])
        return values.shift() ?? assert.fail("the query ran too often")
      })
      const watch = watchOn({ feed, read }, { tag: "Sum", payload: {}, options: undefined })
      assert.deepStrictEqual(yield* Stream.runCollect(Stream.take(watch, 2)), [1, 2])
    }))

  it.effect("with `maxAge` waits between runs, and emits only changed results", () =>
    Effect.gen(function*() {
      for (const [maxAge, expected] of [[0, 11], [500, 3]] as const) {
        let runs = 0
        const emitted: Array<unknown> = []
        const read = reader(() => ++runs < 3 ? 1 : 2)
        const watch = watchOn(
          { feed: new ChangeNotifier(), read },
          { tag: "Sum", payload: {}, options: { maxAge } }
        )
        const emit = (value: unknown) => Effect.sync(() => void emitted.push(value))
        yield* Effect.forkChild(Stream.runForEach(watch, emit), { startImmediately: true })
        yield* TestClock.adjust(1050)
        assert.deepStrictEqual([runs, emitted], [expected, [1, 2]])
      }
    }))

  it.effect("is retried if the node was busy", () =>
    Effect.gen(function*() {
      for (const options of [undefined, { maxAge: 1000 }]) {
        const feed = new ChangeNotifier()
        let attempts = 0
        const respond = reader(() => attempts)
        const read = (query: unknown) =>
          Effect.suspend(() => ++attempts === 2 ? Effect.fail(new Busy({ retryAfter: 100 })) : respond(query))
        const watch = watchOn({ feed, read }, { tag: "Sum", payload: {}, options })
        const emitted = yield* Effect.forkChild(Stream.runCollect(Stream.take(watch, 2)), { startImmediately: true })
        feed.restored({ term: 1, index: 1 }, [])
        yield* TestClock.adjust(99)
        assert.isUndefined(emitted.pollUnsafe())
        yield* TestClock.adjust(1)
        assert.deepStrictEqual(yield* Fiber.join(emitted), [1, 3])
      }
    }))

  it.effect("emits a result that differs only in its order, or in a field that its custom equality ignores", () =>
    Effect.gen(function*() {
      class User extends Schema.Class<User>("User")({ name: Schema.String }) {
        [Equal.symbol](): boolean {
          return true
        }
        [Hash.symbol](): number {
          return 0
        }
      }
      const results = [(names: string) => new Set(names), (name: string) => HashMap.make([1, new User({ name })])]
      for (const resultOf of results) {
        for (const options of [undefined, { maxAge: 100 }]) {
          let names = "ab"
          const [feed, read] = [new ChangeNotifier(), reader(() => resultOf(names))]
          const emitted: Array<string> = []
          const watch = watchOn({ feed, read }, { tag: "Sum", payload: {}, options })
          yield* Effect.forkChild(Stream.runForEach(watch, () => Effect.sync(() => emitted.push(names))))
          for (names of ["ab", "ab", "ba"]) {
            feed.restored({ term: 1, index: 1 }, [])
            yield* settle(Effect.sleep(300))
          }
          assert.deepStrictEqual(emitted, ["ab", "ba"])
        }
      }
    }))

  it.effect("emits one result if the service is a stub", () =>
    Effect.gen(function*() {
      const board = Board.of({ Set: () => Effect.void, Get: () => Effect.succeed(5), Sum: () => Effect.succeed(6) })
      const first = yield* Stream.runHead(Stream.provideService(Replicated.watch(Board, "Sum"), Board, board))
      assert.deepStrictEqual(first, Option.some(6))
    }))
})
