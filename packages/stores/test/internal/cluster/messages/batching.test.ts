/** Concurrent writes are batched, and callers do not affect each other. */
import { RunningClock } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Clock, Effect, Exit, Fiber, Scope } from "effect"
import * as Batching from "../../../../src/internal/cluster/messages/batching.ts"

interface Item {
  readonly id: string
  readonly text: string
}

const itemOf = (id: string, text = id): Item => ({ id, text })

/**
 * Stores items with commands that take 10 ms and record their batch. A batch with the item `bad` fails. Each caller
 * receives the ID of its item.
 */
const start = Effect.gen(function*() {
  const commands: Array<ReadonlyArray<string>> = []
  const store = (items: ReadonlyArray<Item>) =>
    Effect.suspend(() => {
      const ids = items.map(({ id }) => id)
      commands.push(ids)
      const time = ids.includes("slow") ? 10_000 : 10
      return Effect.delay(ids.includes("bad") ? Effect.fail("refused") : Effect.succeed(ids), time)
    })
  return { commands, store: yield* Batching.make({ store, sizeOf: ({ text }) => text.length }) }
})

const together = { concurrency: "unbounded" } as const

it.effect("concurrent callers share a command, and later arrivals share the next one", () =>
  Effect.gen(function*() {
    const { commands, store } = yield* start
    const startedAt = yield* Clock.currentTimeMillis
    const storeAll = (ids: ReadonlyArray<string>) => Effect.forEach(ids, (id) => store(itemOf(id)), together)
    const late = yield* Effect.forkScoped(Effect.delay(storeAll(["c", "d"]), 1))
    assert.deepStrictEqual(yield* storeAll(["a", "b"]), ["a", "b"])
    assert.deepStrictEqual(yield* Fiber.join(late), ["c", "d"])
    assert.strictEqual((yield* Clock.currentTimeMillis) - startedAt, 20)
    yield* store(itemOf("e"))
    assert.strictEqual((yield* Clock.currentTimeMillis) - startedAt, 30)
    assert.deepStrictEqual(commands, [["a", "b"], ["c", "d"], ["e"]])
  }).pipe(Effect.scoped, Effect.provide(RunningClock.layer)))

it.effect("a batch includes runnable callers, but waits for only a bounded number of yields", () =>
  Effect.gen(function*() {
    const { commands, store } = yield* start
    const callers = Array.from({ length: 40 }, (_, index) => {
      const turns = Effect.replicateEffect(Effect.yieldNow, Math.floor(index / 2), { discard: true })
      return Effect.andThen(turns, store(itemOf(String(index))))
    })
    yield* Effect.all(callers, together)
    const sizes = commands.map((ids) => ids.length)
    assert.isAbove(sizes[0] ?? 0, 4)
    assert.isBelow(sizes[0] ?? 0, 20)
    assert.lengthOf(commands.flat(), 40)
  }).pipe(Effect.scoped, Effect.provide(RunningClock.layer)))

it.effect("a rejected item fails only its own caller", () =>
  Effect.gen(function*() {
    const { store } = yield* start
    const exits = yield* Effect.forEach(["a", "b", "bad", "c"], (id) => Effect.exit(store(itemOf(id))), together)
    assert.deepStrictEqual(exits, [Exit.succeed("a"), Exit.succeed("b"), Exit.fail("refused"), Exit.succeed("c")])
  }).pipe(Effect.scoped, Effect.provide(RunningClock.layer)))

it.effect("a slow command delays other callers only briefly", () =>
  Effect.gen(function*() {
    const { store } = yield* start
    const startedAt = yield* Clock.currentTimeMillis
    yield* Effect.forkScoped(store(itemOf("slow")))
    yield* Effect.sleep(1)
    yield* store(itemOf("a"))
    assert.strictEqual((yield* Clock.currentTimeMillis) - startedAt, 60)
  }).pipe(Effect.scoped, Effect.provide(RunningClock.layer)))

it.effect("large items are sent in separate commands", () =>
  Effect.gen(function*() {
    const { commands, store } = yield* start
    const large = "x".repeat(60_000)
    yield* Effect.forEach(["a", "b", "c", "d"], (id) => store(itemOf(id, id === "d" ? "" : large)), together)
    assert.deepStrictEqual(commands, [["a"], ["b"], ["c", "d"]])
  }).pipe(Effect.scoped, Effect.provide(RunningClock.layer)))

it.effect("callers do not wait for a closed store", () =>
  Effect.gen(function*() {
    const scope = yield* Scope.make()
    const { store } = yield* Effect.provideService(start, Scope.Scope, scope)
    const storeAll = (ids: ReadonlyArray<string>) =>
      Effect.forEach(ids, (id) => Effect.exit(Effect.timeout(store(itemOf(id)), "1 second")), together)
    const inFlight = yield* Effect.forkChild(storeAll(["slow", "a"]))
    const waiting = yield* Effect.forkChild(Effect.delay(storeAll(["b"]), 5))
    yield* Effect.sleep(10)
    yield* Scope.close(scope, Exit.void)
    const exits = [...yield* Fiber.join(inFlight), ...yield* Fiber.join(waiting), ...yield* storeAll(["c"])]
    assert.deepStrictEqual(exits.map((exit) => Exit.isFailure(exit) && Exit.hasInterrupts(exit)), [
      true,
      true,
      true,
      true
    ])
  }).pipe(Effect.provide(RunningClock.layer)))
