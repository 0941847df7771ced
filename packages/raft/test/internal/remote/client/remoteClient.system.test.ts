import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Exit, Fiber, Layer, Random, Result, Schema, Scope, Stream } from "effect"
import * as MemoryNetwork from "effect-raft/MemoryNetwork"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import * as Raft from "effect-raft/Raft"
import * as Replicated from "effect-raft/Replicated"
import { Transport } from "effect-raft/Transport"
import { TestClock } from "effect/testing"
import { createServer, type Server } from "node:http"
import { settle } from "../../../../../../test/fixtures/VirtualTime.ts"

class Empty extends Schema.TaggedError<Empty>()("Empty", { total: Schema.Int }) {}

class Counter extends Replicated.Service<Counter>()("app/Counter", {
  state: Schema.Int,
  commands: {
    // The wire encoding differs from the decoded type.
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

/** Serves a node's `Replicated.handleRequest` over HTTP, and returns the URL. */
const route = (raft: Raft.Raft["Service"]) =>
  Effect.acquireRelease(
    Effect.callback<Server>((resume) => {
      const server = createServer(async (request, response) => {
        const text = (await request.setEncoding("utf8").toArray()).join("")
        response.end(
          await Effect.runPromise(
            Effect.provideService(Replicated.handleRequest(text, { allows: () => true }), Raft.Raft, raft)
          )
        )
      })
      server.listen(0, "127.0.0.1", () => resume(Effect.succeed(server)))
    }),
    (server) => Effect.sync(() => void server.close().closeAllConnections())
  ).pipe(Effect.map((server) => {
    const address = server.address()
    return typeof address === "object" && address !== null ? `http://127.0.0.1:${address.port}/` : assert.fail()
  }))

/** Stops only the leader. It transfers leadership during shutdown, so a new leader may exist immediately. */
const stopLeader = Effect.fnUntraced(function*(nodes: Effect.Success<typeof start>["nodes"]) {
  for (const { raft, scope } of nodes.values()) {
    if ((yield* raft.status).role === "leader") return yield* Scope.close(scope, Exit.void)
  }
})

const seeded = <A, E, R>(effect: Effect.Effect<A, E, R>) => Random.withSeed(effect, "clients")

describe("a remote client", () => {
  it.effect("exposes the service's methods with their typed errors", () =>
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

  it.effect("has each command applied exactly once despite member failures and message loss", () =>
    seeded(Effect.gen(function*() {
      const { client, network, nodes } = yield* start
      const counter = yield* client
      assert.strictEqual(yield* settle(counter.Add({ amount: 0 })), 0)
      yield* network.change({ loss: 0.05, duplication: 0.1 })
      const pending: Array<Fiber.Fiber<number, unknown>> = []
      for (let count = 0; count < 60; count++) {
        pending.push(yield* Effect.forkChild(counter.Add({ amount: 1 }), { startImmediately: true }))
        yield* TestClock.adjust(5)
        if (count !== 30) continue
        yield* stopLeader(nodes)
      }
      yield* TestClock.adjust(6000)
      const replies = yield* Effect.forEach(pending, Fiber.join)
      assert.deepStrictEqual(replies, pending.map((_, index) => index + 1))
      assert.strictEqual(yield* settle(counter.Total()), 60)
    })))

  it.effect("receives watch updates, even after the member that it was polling stops", () =>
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

  it.effect("receives every applied command once and in order, despite member failures", () =>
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
      assert.deepStrictEqual(seen, Array.from({ length: 20 }, (_, index) => ["Add", 1, index + 1]))
    })))

  it.effect("fails all pending calls when it is closed", () =>
    seeded(Effect.gen(function*() {
      const { client, network } = yield* start
      const scope = yield* Scope.make()
      const counter = yield* settle(Effect.provideService(client, Scope.Scope, scope))
      yield* settle(counter.Add({ amount: 1 }))
      yield* network.change({ loss: 1 })
      const calls = [counter.Add({ amount: 1 }), counter.Add({ amount: 1 }), counter.Total()]
      const pending = yield* Effect.forEach(
        calls,
        (call) => Effect.tap(Effect.forkChild(Effect.flip(call), { startImmediately: true }), TestClock.adjust(10))
      )
      assert.isTrue(pending.every((fiber) => fiber.pollUnsafe() === undefined))
      yield* Scope.close(scope, Exit.void)
      const errors = yield* Effect.forEach(
        [...pending, yield* Effect.forkChild(Effect.flip(counter.Total()))],
        Fiber.join
      )
      assert.deepStrictEqual(errors.map(({ _tag }) => _tag), ["Unknown", "Unknown", "Unknown", "Unknown"])
    })))

  it.live("works over HTTP, and fails over when a URL is unreachable", () =>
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

  it.live("gets the outcome of a command that a proxy sent twice, although one attempt was rejected", () =>
    Effect.gen(function*() {
      const { nodes } = yield* start
      const [node] = nodes.values()
      const { raft } = node ?? assert.fail()
      const answer = (text: string, isAllowed: boolean) =>
        Effect.runPromise(
          Effect.provideService(Replicated.handleRequest(text, { allows: () => isAllowed }), Raft.Raft, raft)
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
      assert.match(
        String(yield* Effect.exit(counter.Add({ amount: 3 }))),
        /browser clients may not use app.Counter.Add/
      )
      isAllowed = true
      assert.strictEqual(yield* counter.Add({ amount: 1 }), 4)
    }))
})
