/** Three nodes in one process and in virtual time. Only round trips, fsyncs and timers take time. */
import { Context, Effect, Fiber, Layer, Random, type Scope } from "effect"
import { MemoryNetwork, MemoryStorage, Raft, Storage, Transport } from "effect-raft"
import { TestClock } from "effect/testing"
import { setImmediate } from "node:timers/promises"

/** In milliseconds. */
export const roundTrip = 2
export const fsync = 5
const timeLimit = 120_000

/** Runs a program. Time advances by a millisecond whenever no fiber and no promise can continue. */
export const simulate = <A, E>(program: Effect.Effect<A, E, Scope.Scope>): Promise<A> =>
  Effect.gen(function*() {
    const fiber = yield* Effect.forkChild(Effect.scoped(program))
    for (let now = 0; fiber.pollUnsafe() === undefined; now++) {
      if (now > timeLimit) return yield* Effect.die(new Error(`not finished after ${timeLimit} ms of virtual time`))
      do yield* Effect.promise(() => setImmediate())
      while (process.getActiveResourcesInfo().includes("Immediate"))
      yield* TestClock.adjust(1)
    }
    return yield* Fiber.join(fiber)
  }).pipe(Random.withSeed(1), Effect.provide(TestClock.layer()), Effect.runPromise)

/** One fsync for each batch of writes, as in `FileStorage`. */
const storage = Layer.effect(
  Storage.Storage,
  Effect.gen(function*() {
    const inner = yield* MemoryStorage.make(MemoryStorage.makeDisk())
    return Storage.Storage.of({ ...inner, write: (writes) => Effect.delay(inner.write(writes), fsync) })
  })
)

const members = ["n1", "n2", "n3"].map((id) => ({ id, address: id }))

/** Starts the nodes with default settings. Returns their services, with the leader's first. */
export const start = Effect.fnUntraced(function*<R, E>(
  node: (options: Raft.Options) => Layer.Layer<R | Raft.Raft, E, Storage.Storage | Transport.Transport>
) {
  const { join } = MemoryNetwork.make({ delay: [roundTrip / 2, roundTrip / 2] })
  const transport = Layer.succeed(Transport.Transport, { join })
  const build = (id: string) =>
    node({ id, bootstrap: { members } }).pipe(Layer.provide([storage, transport]), Layer.fresh, Layer.build)
  const nodes = yield* Effect.all([build("n1"), build("n2"), build("n3")], { concurrency: "unbounded" })
  for (const each of nodes) yield* Effect.provide(Raft.ready, each)
  // The members exchange their capabilities meanwhile.
  yield* Effect.sleep("2 seconds")
  for (const each of nodes) {
    const raft = Context.get(each, Raft.Raft)
    const { id, leader } = yield* raft.status
    if (id === leader && id !== "n1") yield* raft.transfer("n1")
  }
  yield* Effect.sleep("1 second")
  return nodes
})
