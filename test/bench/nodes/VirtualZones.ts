/** Three nodes in one process and in virtual time. Only round trips, fsyncs and timers take time. */
import * as Simulation from "@effect-raft/testing/Simulation"
import { Context, Effect, Layer, type Scope } from "effect"
import { MemoryNetwork, MemoryStorage, Raft, Storage, Transport } from "effect-raft"

/** In milliseconds. */
export const roundTrip = 2
export const fsync = 5

/** Runs a program. Fibers are rarely preempted, as with Effect's own scheduler. */
export const simulate = <A, E>(program: Effect.Effect<A, E, Scope.Scope>, seed = 1): A => {
  const { ending } = Simulation.run(program, { seed, maxOperations: 4096, maxSteps: 10_000_000 })
  if (ending._tag !== "Done") throw new Error(`the simulation ended with ${ending._tag}`)
  return Effect.runSync(ending.exit)
}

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
