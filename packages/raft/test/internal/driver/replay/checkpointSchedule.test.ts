/** When a sole member saves its checkpoint. */
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Logger, Schema } from "effect"
import { Locks, MemoryNetwork, MemoryStorage, Raft, Replicated, Storage } from "effect-raft"
import { TestClock } from "effect/testing"

class Counter extends Replicated.Service<Counter>()("app/Counter", {
  state: Schema.Int,
  commands: { Add: Replicated.command({}) },
  queries: {}
}) {
  static readonly layer = Counter.toLayer(0, { Add: (count) => [count + 1, undefined] })
}

const add = Counter.use((counter) => counter.Add())

/** Runs a sole member. `onSave` runs before each write of a checkpoint. */
const withNode = <A, E>(
  onSave: Effect.Effect<void>,
  program: Effect.Effect<A, E, Counter | Locks.Locks | Raft.Raft>
) => {
  const storage = Effect.map(MemoryStorage.make(MemoryStorage.makeDisk()), (made): Storage.Storage["Service"] => ({
    ...made,
    files: { ...made.files!, write: (name, bytes) => Effect.andThen(onSave, made.files!.write(name, bytes)) }
  }))
  const bootstrap = { members: [{ id: "n1", address: "n1" }] }
  const node = Replicated.node([Counter.layer, Locks.layer], { id: "n1", bootstrap }).pipe(
    Layer.provide([Layer.effect(Storage.Storage, storage), MemoryNetwork.layerTransport]),
    Layer.provide([MemoryNetwork.layer(), Logger.layer([])])
  )
  return Effect.provide(Effect.andThen(Raft.ready, program), node)
}

const advance = (millis: number) => Effect.replicateEffect(TestClock.adjust(millis / 10), 10)

it.effect("saves a burst of commands once, and nothing while idle or at the shutdown that follows", () =>
  Effect.gen(function*() {
    let saves = 0
    const program = Effect.gen(function*() {
      yield* Effect.andThen(Effect.replicateEffect(add, 10), advance(40))
      assert.strictEqual(saves, 0)
      yield* advance(20)
      assert.strictEqual(saves, 1)
      yield* advance(600_000)
    })
    yield* withNode(Effect.sync(() => void saves++), program)
    assert.strictEqual(saves, 1)
  }))

it.effect("saves nothing for the commands of a lock", () =>
  Effect.gen(function*() {
    let saves = 0
    yield* withNode(Effect.sync(() => void saves++), Locks.withLock("report", () => advance(5000)))
    assert.strictEqual(saves, 0)
  }))

it.effect("spends 1% of the time on slow saves, after a burst of half a second", () => {
  let saves = 0
  const slowSave = Effect.suspend(() => ++saves > 100 ? Effect.void : Effect.sleep(100))
  const program = Effect.gen(function*() {
    yield* Effect.replicateEffect(Effect.andThen(add, TestClock.adjust(50)), 2000)
    assert.closeTo(saves, 5 + 10, 2)
    // The save at shutdown must not wait for the test clock.
    saves = 100
    yield* advance(100)
  })
  return withNode(slowSave, program)
})

it.effect("repeats a failed save with a backoff, although no further command arrives", () => {
  let attempts = 0
  const failingTwice = Effect.suspend(() => ++attempts <= 2 ? Effect.die("the disk is full") : Effect.void)
  const program = Effect.gen(function*() {
    yield* Effect.andThen(add, advance(900))
    assert.strictEqual(attempts, 1)
    yield* advance(60_000)
    assert.strictEqual(attempts, 3)
  })
  return withNode(failingTwice, program)
})
