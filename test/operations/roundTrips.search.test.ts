/**
 * Counts the serial round trips and fsyncs of each operation. Computation is free in virtual time, so if only the
 * network or only the disk is slow, an operation's latency is a multiple of that delay.
 *
 * The minimum is Raft's: a commit takes one round trip and one fsync, a linearizable read takes one round trip, and a
 * remote client adds one round trip. A follower adds none: it commits on a notice, and its read confirms the leader.
 */
import * as Sql from "@effect-raft/sql"
import * as Stores from "@effect-raft/stores"
import * as Simulation from "@effect-raft/testing/Simulation"
import { assert, it } from "@effect/vitest"
import { Clock, Context, Duration, Effect, Fiber, Layer, Queue, Schema, Stream } from "effect"
import { Locks, MemoryNetwork, MemoryStorage, Raft, Replicated, Storage, Transport } from "effect-raft"
import { PersistedQueue } from "effect/persistence"
import { SqlClient } from "effect/sql"

class Counter extends Replicated.Service<Counter>()("app/Counter", {
  state: Schema.Int,
  commands: { Add: Replicated.command({ success: Schema.Int }) },
  queries: { Total: Replicated.query({ success: Schema.Int }) }
}) {
  static readonly layer = Counter.toLayer(0, { Add: (total) => [total + 1, total + 1], Total: (total) => total })
}

type Services = Counter | Locks.Locks | SqlClient.SqlClient | PersistedQueue.PersistedQueueFactory
type Work<A = unknown> = Effect.Effect<A, unknown, Services>

/** The duration of a slow round trip or fsync, in milliseconds. */
const unit = 50

const members = ["n1", "n2", "n3"].map((id) => ({ id, address: id }))
const range = (length: number) => Array.from({ length }, (_, index) => index)

/** Delays messages and keeps their order. The network's own `delay` lets the simulation reorder simultaneous ones. */
const delayed = (network: Transport.Transport["Service"], delay: number) =>
  Transport.Transport.of({
    join: Effect.fnUntraced(function*(self, receive) {
      const clock = yield* Clock.Clock
      const arrivals = yield* Queue.unbounded<{ readonly at: number; readonly deliver: () => void }>()
      const later = <A extends Array<unknown>>(take: (...message: A) => void) => (...message: A) =>
        void Queue.offerUnsafe(arrivals, {
          at: clock.currentTimeMillisUnsafe() + delay,
          deliver: () => take(...message)
        })
      yield* Effect.forkScoped(Effect.forever(Effect.flatMap(
        Queue.take(arrivals),
        ({ at, deliver }) => Effect.map(Effect.sleep(at - clock.currentTimeMillisUnsafe()), deliver)
      )))
      const { notes = assert.fail(), ...connection } = yield* network.join(self, later(receive))
      return {
        ...connection,
        notes: { ...notes, listen: (take) => notes.listen(later(take)) }
      } satisfies Transport.Connection
    })
  })

/** Starts a cluster, and returns the services of the leader, a follower and a remote client. */
const start = Effect.fnUntraced(function*(roundTrip: number, fsync: number) {
  const transport = Layer.succeed(Transport.Transport, delayed(MemoryNetwork.make(), roundTrip / 2))
  const storage = Effect.map(
    Effect.suspend(() => MemoryStorage.make(MemoryStorage.makeDisk())),
    (inner) => Storage.Storage.of({ ...inner, write: (writes) => Effect.delay(inner.write(writes), fsync) })
  )
  const nodes = yield* Effect.forEach(members, ({ id }) => {
    const database = Sql.service({ file: ":memory:", allows: () => true })
    const node = Replicated.node([Counter.layer, Locks.layer, ...Stores.services, database], {
      id,
      bootstrap: { members }
    })
    return PersistedQueue.layer.pipe(
      Layer.provide(Stores.layerStores()),
      Layer.provideMerge(node),
      Layer.provide([Layer.effect(Storage.Storage, storage), transport]),
      Layer.fresh,
      Layer.build,
      Effect.tap((services) => Effect.provide(Raft.ready, services))
    )
  }, { concurrency: "unbounded" })
  const client = yield* Layer.mergeAll(
    Layer.provideMerge(Sql.layerClient(), Replicated.client([Counter, Locks.Locks, Sql.Remote], { members })),
    Layer.provide(PersistedQueue.layer, Stores.layerClient({ members }))
  ).pipe(Layer.provide(transport), Layer.fresh, Layer.build)
  yield* Effect.provide(run("CREATE TABLE t AS SELECT 0 AS n"), client)
  const { leader } = yield* Context.get(nodes[0]!, Raft.Raft).status
  const at = members.findIndex(({ id }) => id === leader)
  const places: ReadonlyArray<Context.Context<Services>> = [nodes[at]!, nodes[(at + 1) % 3]!, client]
  return places
})

const timed = (work: Work): Work<number> => Effect.map(Effect.timed(work), ([time]) => Duration.toMillis(time))

/** The time from the start of `cause` until the time that `waiter` returns. */
const reaction = Effect.fnUntraced(function*(waiter: Work<number>, cause: Work) {
  const fiber = yield* Effect.forkChild(waiter)
  const begin = yield* Effect.delay(Clock.currentTimeMillis, 6 * unit)
  return (yield* Effect.andThen(cause, Fiber.join(fiber))) - begin
})

/** The longest latency of callers that each start while the earlier ones are waiting. */
const overlapping = (work: Work) =>
  Effect.forEach(range(8), (caller) => Effect.delay(timed(work), 3 * caller), { concurrency: 8 }).pipe(
    Effect.map((times) => Math.max(...times))
  )

const add = Counter.use((counter) => counter.Add())
const nextTotal = Stream.runDrain(Stream.take(Replicated.watch(Counter, "Total"), 2))
const jobs = PersistedQueue.make({ name: "jobs", schema: Schema.Int })

const backlog = Effect.gen(function*() {
  const queue = yield* jobs
  yield* Effect.forEach(range(6), (job) => queue.offer(job), { concurrency: 6 })
  return yield* timed(Effect.replicateEffect(queue.take(() => Effect.void), 6, { concurrency: 6 }))
})

const [select, update] = ["SELECT n FROM t", "UPDATE t SET n = n + 1"]
const run = (...texts: Array<string>) =>
  SqlClient.SqlClient.use((sql) => Effect.forEach(texts, (text) => sql.unsafe(text)))
const transaction = (work: Work) => SqlClient.SqlClient.use((sql) => sql.withTransaction(work))
const batch = (text: string) => SqlClient.SqlClient.use((sql) => sql.batch(range(5).map(() => sql.unsafe(text))))

type Trips = readonly [leader: number, follower: number, client: number]

const operations: ReadonlyArray<readonly [name: string, latency: Work<number>, trips: Trips, fsyncs: number]> = [
  ["a command", timed(add), [1, 1, 2], 1],
  // A command waits for the fsync that is in progress.
  ["overlapping commands", overlapping(add), [1, 1, 2], 2],
  ["a query", timed(Counter.use((counter) => counter.Total())), [1, 1, 2], 0],
  ["a command until it is watched", reaction(Effect.andThen(nextTotal, Clock.currentTimeMillis), add), [1, 1, 2], 1],
  ["acquiring and releasing a lock", timed(Locks.withLock("lock", () => Effect.void)), [2, 2, 4], 2],
  // An idle worker is notified and then takes the job, so that a dead worker gets none.
  [
    "a job from offer to start",
    Effect.flatMap(jobs, (queue) => reaction(queue.take(() => Clock.currentTimeMillis), queue.offer(0))),
    [2, 2, 4],
    2
  ],
  ["6 jobs on 6 workers", backlog, [2, 2, 4], 4],
  ["a SQL write", timed(run(update)), [1, 1, 2], 1],
  ["a SQL query", timed(run(select)), [1, 1, 2], 0],
  ["a batch of writes", timed(batch(update)), [1, 1, 2], 1],
  ["a batch of queries", timed(batch(select)), [1, 1, 2], 0],
  // In a transaction or a view, a remote client adds one round trip per statement or batch.
  ["a transaction of 3 statements", timed(transaction(run(select, update, update))), [1, 1, 5], 1],
  ["a batch in a transaction", timed(transaction(batch(update))), [1, 1, 3], 1],
  ["a batch in a view", timed(Sql.readOnly(batch(select))), [1, 1, 3], 0]
]

/** The best of three runs, because a run may have to open a session or refresh a cache. */
const count = (latency: Work<number>) =>
  Effect.map(
    Effect.replicateEffect(Effect.delay(latency, 2 * unit), 3),
    (times) => Math.round(Math.min(...times) / unit)
  )

const countAll = (roundTrip: number, fsync: number) => {
  const program = Effect.flatMap(
    start(roundTrip, fsync),
    (places) =>
      Effect.forEach(
        operations,
        ([name, latency]) =>
          Effect.map(Effect.forEach(places, (place) => Effect.provide(count(latency), place)), (counts) => ({
            name,
            counts
          }))
      )
  )
  const { ending } = Simulation.run(program, { seed: 1 })
  return ending._tag === "Done" ? Effect.runSync(ending.exit) : assert.fail(ending._tag)
}

it("each operation takes its number of round trips on the leader, a follower and a remote client", () => {
  assert.deepStrictEqual(countAll(unit, 0), operations.map(([name, , trips]) => ({ name, counts: [...trips] })))
})

it("each operation waits for its number of fsyncs", () => {
  assert.deepStrictEqual(
    countAll(0, unit).map(({ counts, name }) => [name, Math.max(...counts)]),
    operations.map(([name, , , fsyncs]) => [name, fsyncs])
  )
})
