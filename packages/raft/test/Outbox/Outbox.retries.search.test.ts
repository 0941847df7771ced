/** Tests an outbox's equal items, retry schedule and dead letters. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Cause, Clock, Effect, Layer, Queue, Schedule, Schema, Stream } from "effect"
import { Locks, Outbox, type Raft, Replicated } from "effect-raft"

class Mails extends Replicated.Service<Mails>()("app/Mails", {
  state: Schema.Array(Schema.String),
  commands: {
    Add: Replicated.command({ payload: { items: Schema.Array(Schema.String) } }),
    Sent: Replicated.command({})
  },
  queries: { Next: Replicated.query({ success: Schema.NullOr(Schema.String) }) }
}) {
  static readonly layer = Mails.toLayer([], {
    Add: (mails, { items }) => [[...mails, ...items], undefined],
    Sent: (mails) => [mails.slice(1), undefined],
    Next: (mails) => mails[0] ?? null
  })
}

const layer = (options: Raft.Options) => Replicated.node([Mails.layer, Locks.layer], options)

/** Runs an outbox in which the item `bad` fails and `broken` dies. Returns each attempt with its time in seconds. */
const run = Effect.fnUntraced(
  function*(items: ReadonlyArray<string>, seconds: number, options?: Outbox.Options<string, string>) {
    const attempts: Array<string> = []
    yield* TestCluster.scenario(layer, (cluster) =>
      cluster.leader.run(Effect.gen(function*() {
        const mails = yield* Mails
        yield* mails.Add({ items })
        yield* Locks.withLock(Effect.void, "warm-up")
        const start = yield* Clock.currentTimeMillis
        const execute = Effect.fnUntraced(function*(item: string) {
          attempts.push(`${item} ${Math.round(((yield* Clock.currentTimeMillis) - start) / 1000)}`)
          if (item === "bad") return yield* Effect.fail("bounced")
          if (item === "broken") {
            return yield* Effect.die("crashed")
          }
        })
        const parts = { name: "mails", next: Replicated.watch(Mails, "Next"), execute, done: () => mails.Sent() }
        yield* Effect.timeoutOption(Layer.launch(Outbox.make({ ...parts, ...options })), seconds * 1000)
      })), { config: { electionTimeout: 2000, heartbeatInterval: 500 } })
    return attempts
  }
)

it.effect("an item that equals the previous item is processed too", () =>
  Effect.map(
    run(["a", "a", "a", "b"], 5),
    (attempts) => assert.deepStrictEqual(attempts, ["a 0", "a 0", "a 0", "b 0"])
  ))

it.effect("items that next takes from a queue together are all processed", () =>
  TestCluster.scenario(layer, (cluster) =>
    cluster.leader.run(Effect.gen(function*() {
      const queue = yield* Queue.unbounded<string>()
      yield* Queue.offerAll(queue, ["a", "b", "c"])
      const sent: Array<string> = []
      const execute = (item: string) => Effect.sync(() => sent.push(item))
      const outbox = Outbox.make({ name: "mails", next: Stream.fromQueue(queue), execute, done: () => Effect.void })
      yield* Effect.timeoutOption(Layer.launch(outbox), "10 seconds")
      assert.deepStrictEqual(sent, ["a", "b", "c"])
    }))))

it.effect("when the schedule ends, the item becomes a dead letter and later items proceed", () =>
  Effect.gen(function*() {
    const letters: Array<unknown> = []
    const attempts = yield* run(["bad", "broken", "a"], 30, {
      retry: Schedule.upTo(Schedule.spaced("5 seconds"), { times: 1 }),
      deadLetter: (item, cause) => Effect.sync(() => letters.push([item, Cause.squash(cause)]))
    })
    assert.deepStrictEqual(attempts, ["bad 0", "bad 5", "broken 5", "broken 10", "a 10"])
    assert.deepStrictEqual(letters, [["bad", "bounced"], ["broken", "crashed"]])
  }))

it.effect("without a schedule, a short outage makes no item a dead letter", () =>
  Effect.map(
    run(["bad", "a"], 300, { deadLetter: () => Effect.void }),
    (attempts) => assert.deepStrictEqual(attempts.map((each) => each.split(" ")[0]), Array(9).fill("bad"))
  ))

it.effect("an item stays in the outbox until its dead letter is stored", () =>
  Effect.gen(function*() {
    let calls = 0
    const deadLetter = () => ++calls < 3 ? Effect.fail("disk full") : Effect.void
    assert.deepStrictEqual(yield* run(["bad", "a"], 10, { retry: Schedule.recurs(0), deadLetter }), ["bad 0", "a 3"])
  }))

it.effect("without deadLetter, retries continue after the schedule ends", () =>
  Effect.map(run(["bad", "a"], 30, { retry: Schedule.recurs(1) }), (attempts) => {
    assert.isAbove(attempts.length, 4)
    assert.isBelow(attempts.length, 9)
    assert.isTrue(attempts.every((attempt) => attempt.startsWith("bad")))
  }))

const throwing = Schedule.addDelay(Schedule.forever, () => {
  throw new Error("a bug in the schedule")
})

it.effect("when the schedule throws, the item becomes a dead letter with the failure of its work", () =>
  Effect.gen(function*() {
    const letters: Array<unknown> = []
    const attempts = yield* run(["bad", "a"], 10, {
      retry: throwing,
      deadLetter: (item, cause) => Effect.sync(() => letters.push([item, Cause.squash(cause)]))
    })
    assert.deepStrictEqual(attempts, ["bad 0", "a 0"])
    assert.deepStrictEqual(letters, [["bad", "bounced"]])
  }))

it.effect.each([
  { how: "interrupts itself", delay: Effect.interrupt },
  // Only untyped code can pass a schedule that fails.
  { how: "fails", delay: Effect.fail("no delay") as Effect.Effect<never> }
])("when the schedule $how, the item becomes a dead letter", ({ delay }) =>
  Effect.map(
    run(["bad", "a"], 10, {
      retry: Schedule.addDelay(Schedule.forever, () => delay),
      deadLetter: () => Effect.void
    }),
    (attempts) => assert.deepStrictEqual(attempts, ["bad 0", "a 0"])
  ))

it.effect("an invalid option is a defect", () =>
  Effect.map(
    Effect.catchDefect(run([], 10, { timeout: 0 }), Effect.succeed),
    (defect) => assert.instanceOf(defect, RangeError)
  ))

it.effect("without deadLetter, a schedule that throws drops no item that next took from a queue", () =>
  TestCluster.scenario(layer, (cluster) =>
    cluster.leader.run(Effect.gen(function*() {
      const queue = yield* Queue.unbounded<string>()
      yield* Queue.offerAll(queue, ["a", "b"])
      const attempts: Array<string> = []
      const execute = (item: string) => attempts.push(item) < 3 ? Effect.fail("bounced") : Effect.void
      const parts = { name: "mails", next: Stream.fromQueue(queue), execute, done: () => Effect.void }
      yield* Effect.timeoutOption(Layer.launch(Outbox.make({ ...parts, retry: throwing })), "10 seconds")
      assert.deepStrictEqual(attempts, ["a", "a", "a", "b"])
    }))))
