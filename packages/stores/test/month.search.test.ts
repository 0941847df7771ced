/**
 * A steady workload does not leak: the state is no larger after a month than after a day. Without `SEED`, the test
 * simulates five days.
 */
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { Locks, MemoryNetwork, MemoryStorage, Raft, RaftConfig, Replicated } from "effect-raft"
import { Persistable, PersistedCache, PersistedQueue, Persistence, RateLimiter } from "effect/persistence"
import * as Seeds from "../../../test/fixtures/Seeds.ts"
import { overDays } from "../../../test/fixtures/VirtualTime.ts"
import * as Stores from "../src/index.ts"

const disk = MemoryStorage.makeDisk()

/** A long heartbeat interval keeps the simulated month cheap. */
const config = RaftConfig.layer({
  electionTimeout: 300_000,
  heartbeatInterval: 60_000,
  quietHeartbeatInterval: 60_000,
  requestTimeout: 1_800_000
})

const node = Replicated.node([...Stores.services, Locks.layer], {
  id: "n1",
  bootstrap: { members: [{ id: "n1", address: "n1" }] }
}).pipe(
  Layer.provide(MemoryStorage.layerDisk(disk)),
  Layer.provide(MemoryNetwork.layerTransport),
  Layer.provide(MemoryNetwork.layer()),
  Layer.provide(config)
)
const stores = Layer.mergeAll(PersistedQueue.layer, RateLimiter.layer, Persistence.layer).pipe(
  Layer.provideMerge(Stores.layerStores()),
  Layer.provideMerge(node)
)

class Weather extends Persistable.Class<{ payload: { readonly time: number } }>()("Weather", {
  primaryKey: ({ time }) => String(time),
  success: Schema.String
}) {}

/** The snapshot size, in bytes. */
const size = Effect.gen(function*() {
  yield* (yield* Raft.Raft).snapshot
  return disk.snapshot.reduce((sum, { length }) => sum + length, 0)
})

it.effect("members use no more memory after weeks of steady work than after the first day", () =>
  Effect.gen(function*() {
    const mails = yield* PersistedQueue.make({ name: "mails", schema: Schema.Number })
    const limiter = yield* RateLimiter.RateLimiter
    const cache = yield* PersistedCache.make(({ time }: Weather) => Effect.succeed(`rain at ${time}`), {
      storeId: "weather",
      timeToLive: () => "1 hour"
    })
    const sent: Array<number> = []
    yield* Effect.forkScoped(Effect.forever(mails.take((time) => Effect.sync(() => sent.push(time)))))
    const work = Effect.fnUntraced(function*(time: number) {
      yield* mails.offer(time)
      yield* cache.get(new Weather({ time }))
      yield* limiter.consume({ key: `user ${time}`, limit: 10, window: "1 hour" })
      yield* Locks.withLock(`order ${time}`, () => Effect.void)
      yield* Effect.sleep("30 minutes")
    })
    let time = 0
    const days = Effect.fnUntraced(function*(count: number) {
      for (const end = time + 48 * count; time < end; time++) yield* work(time)
      return yield* size
    })
    const first = yield* days(1)
    const last = yield* days(Seeds.amount(4, 29, 1))
    assert.strictEqual(sent.length, time)
    assert.isBelow(last, first + 100, "some numbers have more digits")
  }).pipe(Effect.scoped, Effect.provide(stores), overDays))
