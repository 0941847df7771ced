/** Tests the streams of a remote client whose polls reach different members. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Effect, Logger, Schema, Stream } from "effect"
import { Locks, type Raft, Replicated } from "effect-raft"
import { Transport } from "effect-raft/Transport"
import { failureOf } from "../../../../src/internal/remote/client/failover.ts"
import * as Client from "../../../../src/internal/remote/client/remoteClient.ts"
import * as Registry from "../../../../src/internal/service/definition/registry.ts"
import * as ClientStreams from "../../../../src/internal/service/watch/clientStreams.ts"

const query = Replicated.query({ success: Schema.Finite })

class Auction extends Replicated.Service<Auction>()("test/Auction", {
  state: Schema.Int,
  commands: { Bid: Replicated.command({}) },
  queries: { Bids: query, Time: query, Version: query }
}) {}

/** n1 runs another version of one query. */
const layer = (options: Raft.Options) =>
  Replicated.node([
    Auction.toLayer(0, {
      Bid: (bids) => [bids + 1, undefined],
      Bids: (bids) => bids,
      Time: (_bids, _payload, _applied, now) => now,
      Version: () => options.id === "n1" ? 1 : 2
    }),
    Locks.layer
  ], options)

const members = ["n1", "n2", "n3"].map((id) => ({ id, address: id }))
const bid = Auction.use((auction) => auction.Bid())
const lock = Locks.withLock("other", () => Effect.void)

type Cluster = TestCluster.ScenarioCluster<Auction | Locks.Locks>

const scenario = <E>(test: (cluster: Cluster) => Effect.Effect<void, E>) =>
  TestCluster.scenario(layer, (cluster) => Effect.andThen(cluster.leader.run(bid), Effect.delay(test(cluster), 3000)), {
    config: { electionTimeout: 500, heartbeatInterval: 75 }
  }).pipe(Effect.provide(Logger.layer([])))

const record = Effect.fnUntraced(function*<A, E, R>(stream: Stream.Stream<A, E, R>, pause = 0) {
  const results: Array<A> = []
  yield* Effect.forkChild(
    Stream.runForEach(stream, (each) => Effect.delay(Effect.sync(() => results.push(each)), pause))
  )
  return results
})

/** A client behind a proxy. `route` chooses the member for each request, or none to fail it. */
const behindProxy = Effect.fnUntraced(function*(cluster: Cluster, route: (count: number) => string | undefined) {
  let requests = 0
  const request = (_: string, text: string) =>
    Effect.suspend(() => {
      const id = route(requests++)
      return id === undefined
        ? Effect.fail("down")
        : Effect.mapError(cluster.node(id).run(Replicated.handleRequest(text, { allows: () => true })), String)
    }).pipe(Effect.orElseSucceed(() => failureOf("proxy", "Absent", "bad gateway", false)), Effect.delay(5))
  const client = (yield* Client.make({ members: () => ["proxy"], request }, 5000))(Registry.find(Auction))
  const watch = (tag: string) => ClientStreams.watch(client, { tag, payload: {}, options: undefined })
  return { watch, requests: () => requests }
})

it.effect.each([false, true])(
  "a time-dependent watch follows the time without spinning behind a round-robin proxy (another service is busy: %s)",
  (isBusy) =>
    scenario(Effect.fnUntraced(function*(cluster) {
      const { requests, watch } = yield* behindProxy(cluster, (count) => `n${count % 3 + 1}`)
      if (isBusy) yield* Effect.forkChild(Effect.forever(Effect.delay(cluster.leader.run(lock), 200)))
      // The slow consumer rejoins late, and so cancels the poll of the other watch.
      const [times, bids] = [yield* record(watch("Time"), 300), yield* record(watch("Bids"))]
      yield* Effect.sleep("25 seconds")
      assert.deepStrictEqual(times, times.toSorted((a, b) => Number(a) - Number(b)))
      assert.isAtLeast(times.length, 20)
      assert.isAtMost(times.splice(0).length, 26 * members.length)
      assert.isBelow(requests(), 200)
      yield* Effect.andThen(cluster.leader.run(bid), Effect.sleep(500))
      assert.isNotEmpty(times)
      assert.deepStrictEqual(bids, [1, 2])
    }, Effect.scoped))
)

it.effect("a member sends no cached result that is older than the one from another member", () =>
  scenario(Effect.fnUntraced(function*(cluster) {
    const other = yield* behindProxy(cluster, () => "n2")
    yield* Effect.andThen(record(other.watch("Time")), Effect.sleep(100))
    const { watch } = yield* behindProxy(cluster, (count) => count < 2 ? ["n1", undefined][count] : "n2")
    const times = yield* record(watch("Time"))
    yield* Effect.sleep(3000)
    assert.deepStrictEqual(times, times.toSorted((a, b) => Number(a) - Number(b)))
    assert.isAtLeast(times.length, 3)
  }, Effect.scoped)))

it.effect.each([{ second: undefined, within: 500 }, { second: "n2", within: 71_000 }])(
  "a watch receives another version's result for the same state within $within ms",
  ({ second, within }) =>
    scenario(Effect.fnUntraced(function*(cluster) {
      const { watch } = yield* behindProxy(cluster, (count) => count < 2 ? ["n1", second][count] : "n2")
      const versions = yield* record(watch("Version"))
      yield* Effect.sleep(within)
      assert.deepStrictEqual(versions, [1, 2])
    }, Effect.scoped))
)

it.effect("a consumer that was busy while its member was replaced gets the new result of the same index", () =>
  scenario(Effect.fnUntraced(function*(cluster) {
    const { watch } = yield* behindProxy(cluster, (count) => count < 1 ? "n1" : "n2")
    const versions = yield* record(watch("Version"), 2000)
    yield* Effect.sleep(5000)
    assert.deepStrictEqual(versions, [1, 2])
  }, Effect.scoped)))

it.effect.each(["stop", "kill"] as const)(
  "a watch continues promptly through a rolling restart (%s)",
  (how) =>
    scenario((cluster) =>
      Effect.gen(function*() {
        const bids = yield* record(Replicated.watch(Auction, "Bids"))
        yield* Effect.sleep(1100)
        for (const [index, { id }] of [...members, ...members].entries()) {
          yield* Effect.andThen(cluster.node(id)[how], cluster.start(id))
          yield* Effect.delay(cluster.leader.run(bid), 2000)
          yield* Effect.sleep(300)
          assert.strictEqual(bids.at(-1), index + 2)
        }
      }).pipe(
        Effect.provide(Replicated.client([Auction], { members })),
        Effect.provideService(Transport, { join: cluster.network.join })
      )
    )
)

it.effect("the grant of one lock is no update for the waiters of another", () =>
  scenario((cluster) =>
    cluster.leader.run(Effect.gen(function*() {
      const locks = yield* Locks.Locks
      for (const ticket of ["holder", "waiter"]) yield* locks.Acquire({ name: "a", at: 0, millis: 10_000, ticket })
      const results = yield* record(Replicated.watch(Locks.Locks, "Token", { name: "a", ticket: "waiter" }))
      yield* Effect.replicateEffect(Effect.delay(lock, 100), 3)
      assert.deepStrictEqual(results, [0])
    }))
  ))
