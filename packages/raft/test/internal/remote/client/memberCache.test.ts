/** Tests that a remote client keeps working after the members it was configured with are replaced. */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Context, Effect, Exit, Layer, Random, Schema, Scope, Stream } from "effect"
import * as MemoryNetwork from "effect-raft/MemoryNetwork"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import * as Raft from "effect-raft/Raft"
import * as Replicated from "effect-raft/Replicated"
import { Transport } from "effect-raft/Transport"
import { TestClock } from "effect/testing"
import { settle } from "../../../../../../test/fixtures/VirtualTime.ts"

class Counter extends Replicated.Service<Counter>()("app/Counter", {
  state: Schema.Int,
  commands: { Add: Replicated.command({ payload: { amount: Schema.Int }, success: Schema.Int }) },
  queries: { Total: Replicated.query({ success: Schema.Int }) }
}) {
  static readonly layer = Counter.toLayer(0, {
    Add: (total, { amount }) => [total + amount, total + amount],
    Total: (total) => total
  })
}

const first = { id: "n1", address: "n1" }

const makeNetwork = Effect.gen(function*() {
  const outer = yield* Effect.scope
  const { join } = MemoryNetwork.make()
  const transport = Layer.succeed(Transport, Transport.of({ join }))
  const start = Effect.fnUntraced(function*(id: string, cluster = "raft") {
    const scope = yield* Scope.fork(outer)
    const options = { id, cluster, ...(id === first.id && { bootstrap: { members: [first] } }) }
    const node = Counter.layer(options).pipe(Layer.provide(Layer.fresh(MemoryStorage.layer)), Layer.provide(transport))
    const raft = Context.get(yield* Layer.buildWithScope(node, scope), Raft.Raft)
    return { raft, stop: Scope.close(scope, Exit.void) }
  })
  const clientOf = (options: Partial<Replicated.ClientOptions>) =>
    Effect.map(
      Layer.build(Layer.provide(Replicated.client([Counter], { members: [first], ...options }), transport)),
      (services) => Context.get(services, Counter)
    )
  /** Replaces the only member with another node, and runs `meanwhile` while both are members. */
  const replace = Effect.fnUntraced(function*<A, E>(
    [old, id]: readonly [string, string],
    { raft }: { readonly raft: Raft.Raft["Service"] },
    meanwhile: Effect.Effect<A, E>
  ) {
    const next = yield* start(id)
    yield* settle(raft.changeMembership({ _tag: "AddVoter", member: { id, address: id } }))
    yield* settle(meanwhile)
    yield* settle(raft.transfer(id))
    yield* TestClock.adjust("1 second")
    yield* settle(next.raft.changeMembership({ _tag: "Remove", id: old }))
    return next
  })
  return { client: clientOf({}), clientOf, replace, start }
})

const replacements = [["n1", "n2"], ["n2", "n3"]] as const

describe("a remote client", () => {
  it.effect("keeps working after all members were replaced while it was idle", () =>
    Random.withSeed(
      Effect.gen(function*() {
        const { client, replace, start } = yield* makeNetwork
        let leader = yield* start("n1")
        const counter = yield* client
        assert.strictEqual(yield* settle(counter.Add({ amount: 1 })), 1)
        for (const each of replacements) {
          const next = yield* replace(each, leader, Effect.void)
          yield* TestClock.adjust("2 minutes")
          yield* settle(leader.stop)
          leader = next
        }
        assert.strictEqual(yield* settle(counter.Add({ amount: 1 })), 2)
        assert.strictEqual(yield* settle(counter.Total()), 2)
      }),
      "replaced"
    ))

  it.effect("keeps working after all members were replaced within a minute, if it was active meanwhile", () =>
    Random.withSeed(
      Effect.gen(function*() {
        const { client, replace, start } = yield* makeNetwork
        let leader = yield* start("n1")
        const counter = yield* client
        assert.strictEqual(yield* settle(counter.Add({ amount: 1 })), 1)
        for (const each of replacements) {
          const next = yield* replace(each, leader, counter.Add({ amount: 1 }))
          yield* settle(leader.stop)
          leader = next
        }
        assert.strictEqual(yield* settle(counter.Add({ amount: 1 })), 4)
      }),
      "replaced quickly"
    ))

  it.effect("keeps working after the cluster was recreated, including stale queries and watches", () =>
    Random.withSeed(
      Effect.gen(function*() {
        const { client, start } = yield* makeNetwork
        const before = yield* start("n1")
        const counter = yield* client
        for (let total = 1; total <= 20; total++) {
          assert.strictEqual(yield* settle(counter.Add({ amount: 1 })), total)
        }
        const seen: Array<number> = []
        const watch = Replicated.watch(Counter, "Total", {}, { consistency: "stale" }).pipe(
          Stream.runForEach((total) => Effect.sync(() => seen.push(total))),
          Effect.provideService(Counter, counter)
        )
        yield* Effect.forkChild(watch, { startImmediately: true })
        yield* TestClock.adjust("1 second")
        yield* settle(before.stop)
        yield* start("n1")
        yield* TestClock.adjust("1 second")
        assert.strictEqual(yield* settle(counter.Total({}, { consistency: "stale" })), 0)
        assert.strictEqual(yield* settle(counter.Add({ amount: 5 })), 5)
        // A stopped member never responds, which the client detects after ten seconds here.
        yield* TestClock.adjust("11 seconds")
        assert.deepStrictEqual([seen[0], seen.at(-1)], [20, 5])
      }),
      "restored"
    ))

  it.effect("is not confused with another client that has the same random seed", () =>
    Effect.gen(function*() {
      const { client, start } = yield* makeNetwork
      yield* start("n1")
      const [one, other] = [yield* Random.withSeed(client, "2026"), yield* Random.withSeed(client, "2026")]
      assert.strictEqual(yield* settle(one.Add({ amount: 1 })), 1)
      assert.strictEqual(yield* settle(other.Add({ amount: 10 })), 11)
    }))

  it.effect("connects only to the configured cluster", () =>
    Effect.gen(function*() {
      const { client, clientOf, start } = yield* makeNetwork
      yield* start("n1", "orders")
      assert.strictEqual(yield* settle((yield* clientOf({ cluster: "orders" })).Add({ amount: 1 })), 1)
      assert.strictEqual((yield* settle(Effect.flip((yield* client).Add({ amount: 1 }))))._tag, "NotLeader")
    }))

  it.effect("fails with NotLeader and the reason if no member is reachable", () =>
    Effect.gen(function*() {
      const { client } = yield* makeNetwork
      const counter = yield* client
      for (const call of [counter.Add({ amount: 1 }), counter.Total()]) {
        const startedAt = yield* Clock.currentTimeMillis
        const error = yield* settle(Effect.flip(call))
        assert.approximately((yield* Clock.currentTimeMillis) - startedAt, 5000, 10)
        assert.strictEqual(error._tag, "NotLeader")
        assert.include(error.message, "request to n1 failed: n1 is not connected")
      }
    }))

  it.effect("fails immediately if it has no members", () =>
    Effect.gen(function*() {
      const transport = Layer.succeed(Transport, Transport.of({ join: MemoryNetwork.make().join }))
      const layers = [
        Layer.provide(Replicated.client([Counter], { members: [] }), transport),
        Replicated.clientHttp([Counter], { urls: [] })
      ]
      for (const layer of layers) {
        const counter = Context.get(yield* Layer.build(layer), Counter)
        const watch = Effect.provideService(Stream.runDrain(Replicated.watch(Counter, "Total")), Counter, counter)
        for (const call of [counter.Add({ amount: 1 }), counter.Total(), watch]) {
          const pending = yield* Effect.forkChild(Effect.flip(call), { startImmediately: true })
          yield* TestClock.adjust(10)
          assert.include(JSON.stringify(pending.pollUnsafe()), "no member is known")
        }
      }
    }))

  it.effect("rejects a NaN timeout and names the option", () =>
    Effect.gen(function*() {
      const layer = Replicated.clientHttp([Counter], { urls: ["/raft"], requestTimeout: Number("5s") })
      assert.include(String(yield* Effect.exit(Layer.build(layer))), "requestTimeout is NaN")
    }))
})
