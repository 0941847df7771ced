/** Tests the worker of a queue at its limits: large items and results, long schedules, and several queues. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Duration, Effect, Layer, Logger, Schedule, Schema, Stream } from "effect"
import { Locks, Outbox, type Raft, Replicated } from "effect-raft"
import { Transport } from "effect-raft/Transport"
import { overview } from "../../src/internal/outbox/operator.ts"

const Jobs = Outbox.schema(Schema.String, { success: Schema.String })

class Work extends Replicated.Service<Work>()("test/Work", {
  state: Schema.Struct({ jobs: Jobs, next: Jobs }),
  commands: { Add: Replicated.command({ payload: { sizes: Schema.Array(Schema.Int) } }) },
  queries: {
    Pending: Replicated.query({ success: Schema.Int }),
    Dead: Replicated.query({ success: Schema.Array(Schema.Int) })
  }
}) {
  static readonly layer = Work.toLayer(
    { jobs: Outbox.empty(Jobs), next: Outbox.empty(Jobs) },
    {
      Add: (state, { sizes }) => {
        const jobs = sizes.reduce((all, size) => Outbox.add(all, "x".repeat(size)), state.jobs)
        return [{ ...state, jobs }, undefined]
      },
      Pending: ({ jobs, next }) => Outbox.counts(jobs).pending + Outbox.counts(next).pending,
      Dead: ({ jobs }) => Array.from(Outbox.deadLetters(jobs), ({ id }) => id)
    },
    {
      onOutcome: {
        jobs: (state, outcome) =>
          outcome._tag === "Success" && outcome.value === "more"
            ? { ...state, next: Outbox.add(state.next, "y") }
            : state
      }
    }
  )
}

const drained = Replicated.watch(Work, "Pending").pipe(Stream.takeUntil((count) => count === 0), Stream.runDrain)
const maxBytes = 100_000

/** Runs the script and its workers in a remote client, whose messages have at most `maxBytes`. */
const scenario = (script: (work: Work["Service"]) => Effect.Effect<void, unknown, Work | Locks.Locks>) => {
  const layer = (options: Raft.Options) =>
    Layer.unwrap(Effect.map(Transport, (transport) => {
      const join: typeof transport.join = (...args) =>
        Effect.map(transport.join(...args), (connection) => ({ ...connection, maxEntryBytes: maxBytes }))
      const node = Replicated.node([Work.layer, Locks.layer], options)
      return Layer.provide(node, Layer.succeed(Transport, { ...transport, join }))
    }))
  return TestCluster.scenario(layer, (cluster) =>
    Work.use(script).pipe(
      Effect.provide(
        Replicated.client([Work, Locks.Locks], { members: ["n1", "n2", "n3"].map((id) => ({ id, address: id })) })
      ),
      Effect.provideService(Transport, { join: cluster.network.join })
    )).pipe(Effect.provide(Logger.layer([])))
}

const jobs = { service: Work, queue: "jobs", concurrency: 50 } as const

const overviewOf = (work: object, field = "jobs") => {
  const result: Effect.Effect<unknown> = Reflect.get(work, `${field}.overview1`)({ limit: 5 })
  return Effect.map(result, Schema.decodeUnknownSync(overview.success))
}

it.effect("large items and results run once, and only one that fits no message becomes a dead letter", () =>
  scenario(Effect.fn(function*(work) {
    const ids: Array<number> = []
    const execute = (item: string, { id }: { readonly id: number }) =>
      Effect.sync(() => ids.push(id)).pipe(Effect.as(item === "x" ? item.repeat(2 * maxBytes) : item))
    yield* work.Add({ sizes: [30_000, 2 * maxBytes, 1, ...Array.from({ length: 20 }, () => 30_000)] })
    yield* Effect.provide(drained, Outbox.layer({ ...jobs, execute }))
    assert.deepStrictEqual(yield* work.Dead(), [2, 3])
    assert.sameMembers(ids, [1, ...Array.from({ length: 21 }, (_, index) => index + 3)])
  })))

it.effect("an outcome of one queue adds to another, which has its own worker", () =>
  scenario(Effect.fn(function*(work) {
    const items: Array<string> = []
    const execute = (item: string) => Effect.as(Effect.sync(() => items.push(item)), "more")
    yield* work.Add({ sizes: [1, 2] })
    const workers = Layer.merge(Outbox.layer({ ...jobs, execute }), Outbox.layer({ ...jobs, queue: "next", execute }))
    yield* Effect.provide(drained, workers)
    assert.sameMembers(items, ["x", "xx", "y", "y"])
  })))

it.effect("an item's age counts from its command, although no worker runs", () =>
  scenario(Effect.fn(function*(work) {
    yield* Effect.delay(work.Add({ sizes: [1] }), "1 minute")
    const { oldestWaiting, waiting } = yield* Effect.delay(overviewOf(work), "5 seconds")
    assert.strictEqual(waiting, 1)
    assert.closeTo(oldestWaiting, 5000, 500)
  })))

it.effect("a schedule ends after its duration, which includes the runs, and the dead letter has its details", () =>
  scenario(Effect.fn(function*(work) {
    const retry = Schedule.upTo(Schedule.spaced("1 second"), { duration: "15 seconds" })
    const execute = () => Effect.delay(Effect.fail("down"), "9 seconds")
    yield* work.Add({ sizes: [1] })
    yield* Effect.provide(drained, Outbox.layer({ ...jobs, execute, retry }))
    const { deadLetters: [letter] } = yield* Effect.delay(overviewOf(work), "5 seconds")
    assert.deepInclude(letter, { id: 1, attempts: 3 })
    assert.include(letter?.cause, "down")
    assert.closeTo(letter?.failedAgo ?? 0, 5000, 500)
  })))

it.effect("a schedule is not replayed at each failure", () =>
  scenario(Effect.fn(function*(work) {
    let [steps, attempts] = [0, 0]
    const retry = Schedule.addDelay(Schedule.recurs(99), () => Effect.sync(() => Duration.millis(Math.sign(++steps))))
    yield* work.Add({ sizes: [1] })
    const execute = () => Effect.suspend(() => Effect.fail(++attempts))
    yield* Effect.provide(drained, Outbox.layer({ ...jobs, execute, retry }))
    assert.strictEqual(attempts, 100)
    assert.strictEqual(steps, 99)
  })))

it.effect("an item that `onOutcome` adds to another queue has its age from that outcome", () =>
  scenario(Effect.fn(function*(work) {
    yield* Effect.delay(work.Add({ sizes: [1] }), "1 minute")
    yield* Effect.provide(Effect.sleep("5 seconds"), Outbox.layer({ ...jobs, execute: () => Effect.succeed("more") }))
    const { oldestWaiting, waiting } = yield* overviewOf(work, "next")
    assert.strictEqual(waiting, 1)
    assert.closeTo(oldestWaiting, 5000, 500)
  })))
