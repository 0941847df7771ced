/** Tests the default timeout and schedule of a queue's worker against receivers that fail or hang. */
import { assert, it } from "@effect/vitest"
import { Clock, Duration, Effect, Layer, Pull, Schedule } from "effect"
import { Outbox } from "effect-raft"
import * as Seeds from "../../../../test/fixtures/Seeds.ts"
import { HashDelay } from "../../src/internal/checks/divergence/hashState.ts"
import { forADay } from "../../src/internal/outbox/retries.ts"
import { type Call, calls, drained, groupsOf, lease, node, onSoleNode } from "./Hooks.ts"

const [minute, hour] = [60_000, 3_600_000]

/** The delays of the default schedule, if `pauseAt` adds to the time before each failure. */
const delaysWith = Effect.fn(function*(pauseAt: (failures: number) => number) {
  const step = yield* Schedule.toStep(forADay)
  const delays: Array<number> = []
  let now = 0
  const next = Effect.map(Effect.suspend(() => step(now, undefined)), ([, delay]) => {
    delays.push(Duration.toMillis(delay))
    now += Duration.toMillis(delay) + pauseAt(delays.length)
  })
  yield* Pull.catchDone(Effect.forever(next), () => Effect.void)
  return delays
})

it.effect.each([0, 400 * hour, -400 * hour])(
  "the default schedule lasts a day, with jitter, although the clock steps by %i ms",
  Effect.fn(function*(step) {
    const delays = yield* delaysWith((failures) => failures === 3 ? step : 0)
    assert.closeTo(delays.reduce((sum, delay) => sum + delay), 24.6 * hour, 0.6 * hour)
    assert.isAtMost(delays[0] ?? Infinity, 1000)
    assert.isAtMost(Math.max(...delays), 5 * minute)
    assert.isAbove(new Set(delays).size, 100)
  })
)

/** A node spends at most 1% of its time on hashes. In virtual time they are free, so it would hash every second. */
const rarelyHashing: typeof node = (options) =>
  Layer.provide(node(options), Layer.succeed(HashDelay, Effect.sleep("10 minutes")))

const outage = (groups: number, perGroup: number, duration: number, failure: Effect.Effect<void, string>) => {
  const received = new Map<string, Array<number>>()
  let isDown = true
  const execute = ({ group, n }: Call) =>
    isDown && group !== "healthy"
      ? failure
      : Effect.sync(() => void received.set(group, [...received.get(group) ?? [], n]))
  const all = groupsOf("down", groups)
  const numbers = Array.from({ length: perGroup }, (_, n) => n)
  return (maxWait: number) =>
    onSoleNode(
      Outbox.layer({ ...calls, lease, execute }),
      Effect.fn(function*(hooks) {
        for (const n of numbers) yield* hooks.Add({ groups: all, n })
        const end = (yield* Clock.currentTimeMillis) + duration
        for (let sent = 1; (yield* Clock.currentTimeMillis) < end; sent++) {
          yield* Effect.delay(hooks.Add({ groups: ["healthy", "healthy", "healthy"] }), "4 minutes")
          yield* Effect.sleep(maxWait)
          assert.lengthOf(received.get("healthy") ?? [], 3 * sent)
        }
        isDown = false
        yield* drained
        assert.isEmpty(yield* hooks.Dead())
        for (const group of all) assert.deepStrictEqual(received.get(group), numbers)
      }),
      rarelyHashing
    )
}

it.effect("after an outage, all items arrive in order, and other receivers are served throughout", () => {
  const size = Seeds.amount(4, 100, 3)
  return outage(10 * size, size, Seeds.amount(6, 6, 1) * hour, Effect.fail("down"))(1000)
})

it.effect(
  "a line of heads that hang delays another receiver by at most one timeout",
  () => outage(Seeds.amount(1000, 1000, 100), 2, Seeds.amount(6, 6, 1) * hour, Effect.never)(15 * minute)
)

it.effect("a line of heads that fail slowly delays another receiver by at most one failure", () =>
  outage(200, 1, 10 * minute, Effect.delay(Effect.fail("no route"), "30 seconds"))(31_000))

it.effect("new items do not starve the oldest ones of a jammed queue", () => {
  const started: Array<string> = []
  const execute = ({ group }: Call) => Effect.andThen(Effect.sync(() => started.push(group)), Effect.sleep(minute + 1))
  return onSoleNode(
    Outbox.layer({ ...calls, lease, execute, concurrency: 2 }),
    Effect.fn(function*(hooks) {
      yield* hooks.Add({ groups: groupsOf("old", 6) })
      yield* Effect.delay(hooks.Add({ groups: groupsOf("new", 6) }), 1000)
      yield* Effect.sleep(4 * minute)
      assert.sameMembers(started, [...groupsOf("old", 6), "new5", "new4", "new3", "new2"])
    })
  )
})

it.effect("an attempt times out after 15 minutes, and its error names the option", () =>
  onSoleNode(
    Outbox.layer({ ...calls, lease, execute: () => Effect.never, retry: Schedule.recurs(0) }),
    Effect.fn(function*(hooks) {
      yield* hooks.Add({ groups: ["a"] })
      assert.isEmpty(yield* Effect.delay(hooks.Dead(), 15 * minute - 1000))
      assert.include((yield* Effect.delay(hooks.Dead(), 2000))[0], "`timeout`")
    })
  ))

it.effect("a cancellation interrupts a run, aborts its signal and frees its slot", () => {
  const signals = new Map<string, AbortSignal>()
  const worker = Outbox.layer({
    ...calls,
    concurrency: 2,
    execute: ({ group }, { signal }) => new Promise(() => signals.set(group, signal))
  })
  return onSoleNode(
    worker,
    Effect.fn(function*(hooks) {
      yield* hooks.Add({ groups: ["a", "b", "c"] })
      yield* Effect.delay(hooks.Cancel({ group: "a" }), 1000)
      yield* Effect.sleep(1000)
      const aborted = Object.fromEntries(Array.from(signals, ([group, { aborted }]) => [group, aborted]))
      assert.deepStrictEqual(aborted, { a: true, b: false, c: false })
      assert.deepStrictEqual([yield* hooks.Pending(), yield* hooks.Dead()], [2, []])
    })
  )
})

const throwing = (key: string, isEnumerable: boolean) =>
  Object.defineProperty(new Error("odd"), key, { get: () => assert.fail("a getter"), enumerable: isEnumerable })

const nested = (length: number) =>
  Array.from({ length }).reduce<Error>((cause) => new Error("odd", { cause }), new Error("odd"))

it.effect.each(Object.entries({
  "many blank lines": () => new Error(`odd${"\n".repeat(300_000)}.`),
  "a throwing getter": () => throwing("detail", true),
  "a throwing getter that only the schema reads": () => throwing("code", false),
  "a throwing cause": () => throwing("cause", false),
  "2,000 nested causes": () => nested(2000),
  "20,000 nested causes": () => nested(20_000)
}))("an error with %s fails like any other", ([, errorOf]) => {
  let attempts = 0
  const execute = () => Effect.suspend(() => (attempts++, Effect.fail(errorOf())))
  return onSoleNode(
    Outbox.layer({ ...calls, execute, retry: Schedule.recurs(1) }),
    Effect.fn(function*(hooks) {
      yield* hooks.Add({ groups: ["a"] })
      const [cause = ""] = yield* Effect.delay(hooks.Dead(), 1000)
      assert.include(cause, "odd")
      assert.isAtMost(cause.length, 500)
      assert.strictEqual(attempts, 2)
    })
  )
})

it.effect.each([0, 1.5, 10_001])("a concurrency of %d is refused", (concurrency) =>
  Effect.map(
    Effect.exit(onSoleNode(Outbox.layer({ ...calls, concurrency, execute: () => Effect.void }), () => Effect.void)),
    (exit) => assert.match(String(exit), /must be a whole number from 1 to 10000/)
  ))

it.effect("each run closes its scope, and an undeclared result is dropped", () => {
  let closed = 0
  const execute = () => Effect.as(Effect.addFinalizer(() => Effect.sync(() => closed++)), Symbol())
  return onSoleNode(
    Outbox.layer({ ...calls, execute }),
    Effect.fn(function*(hooks) {
      yield* Effect.andThen(hooks.Add({ groups: ["a"] }), drained)
      assert.deepStrictEqual([closed, yield* hooks.Dead()], [1, []])
    })
  )
})
