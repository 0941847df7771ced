import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Exit, Fiber, Layer, Random, Result, Schema, Scope, Stream } from "effect"
import * as MemoryNetwork from "effect-raft/MemoryNetwork"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import * as Raft from "effect-raft/Raft"
import * as Replicated from "effect-raft/Replicated"
import { Transport } from "effect-raft/Transport"
import { TestClock } from "effect/testing"
import { createServer, type Server } from "node:http"
import { settle } from "./VirtualTime.ts"

class Empty extends Schema.TaggedError<Empty>()("Empty", { total: Schema.Int }) {}

class Counter extends Replicated.Service<Counter>()("app/Counter", {
  state: Schema.Int,
  commands: {
    // On the way they have another form.
    Add: Replicated.command({ payload: { amount: Schema.FiniteFromString }, success: Schema.FiniteFromString }),
    Take: Replicated.command({ payload: { amount: Schema.Int }, success: Schema.Int, error: Empty })
  },
  queries: { Total: Replicated.query({ success: Schema.Int }) }
}) {
  static readonly layer = Counter.toLayer(0, {
    Add: (total, { amount }) => [total + amount, total + amount],
    Take: (total, { amount }) => amount > total ? Result.fail(new Empty({ total })) : [total - amount, total - amount],
    Total: (total) => total
  })
}

const members = ["n1", "n2", "n3"].map((id) => ({ id, address: id }))

const start = Effect.gen(function*() {
  const outer = yield* Effect.scope
  const network = MemoryNetwork.make({ seed: 5 })
  const transport = Layer.succeed(Transport, Transport.of({ join: network.join }))
  const nodes = new Map<string, { readonly raft: Raft.Raft["Service"]; readonly scope: Scope.Closeable }>()
  for (const { id } of members) {
    const scope = yield* Scope.fork(outer)
    const layer = Counter.layer({ id, bootstrap: { members } }).pipe(
      Layer.provide(MemoryStorage.layerDisk(MemoryStorage.makeDisk())),
      Layer.provide(transport)
    )
    nodes.set(id, { raft: Context.get(yield* Layer.buildWithScope(layer, scope), Raft.Raft), scope })
  }
  const client = Effect.map(
    Layer.build(Layer.provide(Replicated.client([Counter], { members }), transport)),
    (context) => Context.get(context, Counter)
  )
  return { network, nodes, client }
})

/** Serves `answer` of a node over HTTP, and returns the address. */
const route = (raft: Raft.Raft["Service"]) =>
  Effect.acquireRelease(
    Effect.callback<Server>((resume) => {
      const server = createServer(async (request, response) => {
        const text = (await request.setEncoding("utf8").toArray()).join("")
        response.end(await Effect.runPromise(Effect.provideService(Replicated.answer(text), Raft.Raft, raft)))
      })
      server.listen(0, "127.0.0.1", () => resume(Effect.succeed(server)))
    }),
    (server) => Effect.sync(() => void server.close().closeAllConnections())
  ).pipe(Effect.map((server) => {
    const address = server.address()
    return typeof address === "object" && address !== null ? `http://127.0.0.1:${address.port}/` : assert.fail()
  }))

/** Stops the leader alone. It hands over meanwhile, so the next one may lead at once. */
const stopLeader = Effect.fnUntraced(function*(nodes: Effect.Success<typeof start>["nodes"]) {
  for (const { raft, scope } of nodes.values()) {
    if ((yield* raft.status).role === "leader") return yield* Scope.close(scope, Exit.void)
  }
})

const seeded = <A, E, R>(effect: Effect.Effect<A, E, R>) => Random.withSeed(effect, "clients")

describe("a client outside of the cluster", () => {
  it.effect("has the functions of the service, with their own errors", () =>
    seeded(Effect.gen(function*() {
      const { client } = yield* start
      const counter = yield* client
      assert.strictEqual(yield* settle(counter.Add({ amount: 3 })), 3)
      assert.strictEqual(yield* settle(counter.Take({ amount: 1 })), 2)
      assert.deepStrictEqual(yield* settle(Effect.flip(counter.Take({ amount: 9 }))), new Empty({ total: 2 }))
      for (const maxAge of [undefined, 0, 2.5, Number.POSITIVE_INFINITY]) {
        assert.strictEqual(yield* settle(counter.Total({}, { consistency: "lease", maxAge })), 2)
      }
    })))

  it.effect("counts once while members die and messages get lost", () =>
    seeded(Effect.gen(function*() {
      const { client, network, nodes } = yield* start
      const counter = yield* client
      assert.strictEqual(yield* settle(counter.Add({ amount: 0 })), 0)
      yield* network.change({ loss: 0.05, duplication: 0.1 })
      const asked: Array<Fiber.Fiber<number, unknown>> = []
      for (let count = 0; count < 60; count++) {
        asked.push(yield* Effect.forkChild(counter.Add({ amount: 1 }), { startImmediately: true }))
        yield* TestClock.adjust(5)
        if (count !== 30) continue
        yield* stopLeader(nodes)
      }
      yield* TestClock.adjust(6000)
      const replies = yield* Effect.forEach(asked, Fiber.join)
      assert.deepStrictEqual(replies, asked.map((_, place) => place + 1))
      assert.strictEqual(yield* settle(counter.Total()), 60)
    })))

  it.effect("is told when an answer changes, also when the member that it had asked is gone", () =>
    seeded(Effect.gen(function*() {
      const { client, nodes } = yield* start
      const counter = yield* client
      yield* settle(counter.Add({ amount: 1 }))
      const seen: Array<number> = []
      const watch = Stream.runForEach(
        Replicated.watch(Counter, "Total"),
        (total) => Effect.sync(() => seen.push(total))
      )
      yield* Effect.forkChild(Effect.provideService(watch, Counter, counter))
      yield* TestClock.adjust("30 seconds")
      assert.deepStrictEqual(seen, [1])
      yield* settle(counter.Add({ amount: 1 }))
      yield* TestClock.adjust(100)
      assert.deepStrictEqual(seen, [1, 2])
      yield* stopLeader(nodes)
      yield* settle(counter.Add({ amount: 1 }))
      yield* TestClock.adjust("1 second")
      assert.deepStrictEqual(seen, [1, 2, 3])
    })))

  it.effect("gets every command that takes effect, in order and once, while members die", () =>
    seeded(Effect.gen(function*() {
      const { client, nodes } = yield* start
      const counter = yield* client
      const seen: Array<unknown> = []
      const listen = Stream.runForEach(
        Replicated.changes(Counter),
        (change) =>
          Effect.sync(() =>
            seen.push(change._tag === "Applied" ? [change.tag, change.payload.amount, change.reply] : change._tag)
          )
      )
      yield* Effect.forkChild(Effect.provideService(listen, Counter, counter))
      for (let total = 1; total <= 20; total++) {
        yield* settle(counter.Add({ amount: 1 }))
        yield* settle(Effect.flip(counter.Take({ amount: 100 })))
        if (total !== 10) continue
        yield* stopLeader(nodes)
      }
      yield* TestClock.adjust("11 seconds")
      assert.deepStrictEqual(seen, Array.from({ length: 20 }, (_, place) => ["Add", 1, place + 1]))
    })))

  it.effect("answers all callers when it ends", () =>
    seeded(Effect.gen(function*() {
      const { client, network } = yield* start
      const scope = yield* Scope.make()
      const counter = yield* settle(Effect.provideService(client, Scope.Scope, scope))
      yield* settle(counter.Add({ amount: 1 }))
      yield* network.change({ loss: 1 })
      const calls = [counter.Add({ amount: 1 }), counter.Add({ amount: 1 }), counter.Total()]
      const asked = yield* Effect.forEach(
        calls,
        (call) => Effect.tap(Effect.forkChild(Effect.flip(call), { startImmediately: true }), TestClock.adjust(10))
      )
      assert.isTrue(asked.every((fiber) => fiber.pollUnsafe() === undefined))
      yield* Scope.close(scope, Exit.void)
      const errors = yield* Effect.forEach(
        [...asked, yield* Effect.forkChild(Effect.flip(counter.Total()))],
        Fiber.join
      )
      assert.deepStrictEqual(errors.map(({ _tag }) => _tag), ["Unknown", "NotLeader", "Unknown", "Unknown"])
    })))

  it.live("can use HTTP, and go on when an address does not answer", () =>
    Effect.gen(function*() {
      const { nodes } = yield* start
      const urls = yield* Effect.forEach([...nodes.values()], ({ raft }) => route(raft))
      const [one] = nodes.values()
      const closed = one === undefined ? assert.fail() : yield* Effect.scoped(route(one.raft))
      const layer = Replicated.clientHttp([Counter], { urls: [closed, ...urls] })
      const counter = Context.get(yield* Layer.build(layer), Counter)
      const replies = yield* Effect.all([1, 2, 3].map((amount) => counter.Add({ amount })), {
        concurrency: "unbounded"
      })
      assert.deepStrictEqual(replies, [1, 3, 6])
      assert.strictEqual(yield* counter.Total({}, { consistency: "stale", maxAge: 10_000 }), 6)
    }))

  it.live("hears what became of a command that a proxy has sent twice, although it was refused once", () =>
    Effect.gen(function*() {
      const { nodes } = yield* start
      const [node] = nodes.values()
      const { raft } = node ?? assert.fail()
      const answer = (text: string, isAllowed: boolean) =>
        Effect.runPromise(
          Effect.provideService(Replicated.answer(text, { allows: () => isAllowed }), Raft.Raft, raft)
        )
      const { fetch } = globalThis
      yield* Effect.addFinalizer(() => Effect.sync(() => void Object.assign(globalThis, { fetch })))
      let isAllowed = true
      Object.assign(globalThis, {
        fetch: async (_: unknown, { body }: { readonly body: string }) => {
          await answer(body, isAllowed)
          return new Response(await answer(body, false))
        }
      })
      const layer = Replicated.clientHttp([Counter], { urls: ["http://proxy.invalid/"] })
      const counter = Context.get(yield* Layer.build(layer), Counter)
      assert.strictEqual(yield* counter.Add({ amount: 3 }), 3)
      isAllowed = false
      assert.match(String(yield* Effect.exit(counter.Add({ amount: 3 }))), /pages may not use app.Counter.Add/)
      isAllowed = true
      assert.strictEqual(yield* counter.Add({ amount: 1 }), 4)
    }))
})
