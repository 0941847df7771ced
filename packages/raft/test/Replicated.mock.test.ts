/** A service from `Layer.mock` works wherever a handwritten test double does. */
import { assert, it } from "@effect/vitest"
import { Deferred, Effect, Fiber, Layer, Schema, Stream } from "effect"
import { Locks, Outbox, Raft, Replicated } from "effect-raft"
import * as InternalCommands from "effect-raft/shared/InternalCommands"
import { TestClock } from "effect/testing"

class Counter extends Replicated.Service<Counter>()("app/Counter", {
  state: Schema.Int,
  commands: { Add: Replicated.command({}) },
  queries: { Total: Replicated.query({ success: Schema.Int }) }
}) {}

const counter = Layer.mock(Counter, { Total: () => Effect.succeed(7) })

const locks = Layer.mock(Locks.Locks, {
  Acquire: () => Effect.succeed(1),
  Release: () => Effect.void,
  Token: () => Effect.undefined
})

const firstSecondOf = Effect.fnUntraced(function*<A, E>(stream: Stream.Stream<A, E, Counter>) {
  const fiber = yield* Effect.forkChild(Stream.runCollect(Stream.interruptWhen(stream, Effect.sleep(1000))))
  yield* TestClock.adjust(1000)
  return yield* Fiber.join(fiber)
}, Effect.provide(counter))

it.effect("a watch emits the mocked result, and the change feed emits nothing", () =>
  Effect.gen(function*() {
    assert.deepStrictEqual(yield* firstSecondOf(Replicated.watch(Counter, "Total")), [7])
    assert.isEmpty(yield* firstSecondOf(Replicated.changes(Counter)))
  }))

it.effect("an outbox delivers a mocked item under a mocked lock", () =>
  Effect.gen(function*() {
    const delivered = yield* Deferred.make<number>()
    yield* Effect.forkChild(Layer.launch(Outbox.make({
      name: "totals",
      next: Replicated.watch(Counter, "Total"),
      execute: (total) => Deferred.succeed(delivered, total),
      done: () => Effect.void
    })))
    assert.strictEqual(yield* Deferred.await(delivered), 7)
  }).pipe(Effect.provide([counter, locks])))

it.effect("a mocked node has no history and no alarms", () =>
  Effect.gen(function*() {
    assert.deepStrictEqual(yield* Effect.all([Raft.leaders, Raft.history, Raft.clearAlarms()]), [[], [], []])
  }).pipe(Effect.provide(Layer.mock(Raft.Raft, {}))))

it.effect("sends no internal command to a mock that lacks it", () =>
  Locks.Locks.use((locks) => Effect.exit(InternalCommands.send(locks, "Probe"))).pipe(
    Effect.provide(Layer.mock(Locks.Locks, {})),
    Effect.map((exit) => assert.strictEqual(exit._tag, "Success"))
  ))
