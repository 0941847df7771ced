/** When a sole member saves its checkpoint. */
import { assert, it } from "@effect/vitest"
import { Clock, Effect, Layer, Logger, Schema } from "effect"
import { Locks, MemoryNetwork, MemoryStorage, Raft, Replicated, Storage } from "effect-raft"
import { TestClock } from "effect/testing"
import { CheckpointSchedule } from "../../../../src/internal/checks/replay/checkpointSchedule.ts"

class Counter extends Replicated.Service<Counter>()("app/Counter", {
  state: Schema.Struct({ count: Schema.Int, padding: Schema.String }),
  commands: { Add: Replicated.command({}), Pad: Replicated.command({}) },
  queries: {}
}) {
  static readonly layer = Counter.toLayer(
    { count: 0, padding: "" },
    {
      Add: (state) => [{ ...state, count: state.count + 1 }, undefined],
      Pad: (state) => [{ ...state, padding: "x".repeat(250_000) }, undefined]
    }
  )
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

/** Counts the saves during 100 seconds of commands, if each write takes 100 ms. */
const slowSavesAfter = (prepare: Effect.Effect<void, unknown, Counter>) => {
  let [saves, isOver] = [0, false]
  const slowSave = Effect.suspend(() => isOver ? Effect.void : (saves++, Effect.sleep(100)))
  const program = Effect.gen(function*() {
    yield* Effect.andThen(prepare, Effect.replicateEffect(Effect.andThen(add, TestClock.adjust(100)), 1000))
    // The save at shutdown must not wait for the test clock.
    isOver = true
    yield* advance(100)
    return saves
  })
  return withNode(slowSave, program)
}

it.effect("writes 25 KB per second of a large state, after a burst of five saves", () =>
  Effect.map(slowSavesAfter(Counter.use((counter) => counter.Pad())), (saves) => assert.closeTo(saves, 5 + 10, 2)))

it.effect("spends 1% of the time on a small state that is slow to encode", () =>
  Effect.gen(function*() {
    const clock = yield* Clock.Clock
    let saves = 0
    const save = Effect.map(Effect.sleep(100), () => {
      saves++
      schedule.request()
      return { hasFailed: false, bytes: 100, meter: { millis: 100 } }
    })
    const schedule: CheckpointSchedule = new CheckpointSchedule({ now: () => clock.currentTimeMillisUnsafe() }, save)
    schedule.request()
    yield* Effect.andThen(Effect.forkChild(schedule.run), advance(100_000))
    assert.closeTo(saves, 5 + 10, 2)
  }))

it.effect("keeps saving a small state twice per second on a slow disk", () =>
  Effect.map(slowSavesAfter(Effect.void), (saves) => assert.closeTo(saves, 100 + 200, 10)))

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
