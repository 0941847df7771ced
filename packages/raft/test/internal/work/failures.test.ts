/** No error and no hung run stops a queue or a cron job silently. SQL jobs share the code of the stores' queue. */
import { RaftNode } from "@effect-raft/node"
import * as Stores from "@effect-raft/stores"
import { RunningClock } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Cron, Effect, Layer, Logger, Schedule, Schema } from "effect"
import { QueueWorker, ReplicatedCron } from "effect-raft"
import * as CronOverview from "effect-raft/integration/CronOverview"
import { PersistedQueue } from "effect/persistence"
import { TestClock } from "effect/testing"

const errors = {
  "a throwing getter": () =>
    Object.defineProperty(new Error("outer"), "cause", { enumerable: true, get: () => assert.fail("no cause") }),
  "20,000 nested causes": () => {
    let cause: unknown
    for (let depth = 0; depth < 20_000; depth++) cause = { message: "inner", cause }
    return new Error("outer", { cause })
  }
}

const run = <A, E, R>(layer: Layer.Layer<R, E>, test: (lines: Array<string>) => Effect.Effect<A, unknown, R>) => {
  const lines: Array<string> = []
  const logger = Logger.layer([Logger.make(({ message }) => lines.push(String([message].flat()[0])))])
  return Effect.provide(test(lines), Layer.provide(layer, [logger, RunningClock.layer]))
}

const cronOf = (job: Pick<ReplicatedCron.Job<unknown, never>, "execute" | "lease" | "retry">, cron = "* * * * *") =>
  Layer.provideMerge(
    ReplicatedCron.make({ name: "job", cron: Cron.parseUnsafe(cron), ...job }),
    RaftNode.layerMemory([])
  )

it.effect.each(Object.entries(errors))("a queue's job fails like any other with %s", ([, error]) => {
  const queue = PersistedQueue.make({ name: "mails", schema: Schema.Int, maxAttempts: 2 })
  const layer = QueueWorker.make({ queue, execute: () => Effect.fail(error()) }).pipe(
    Layer.provideMerge(PersistedQueue.layer),
    Layer.provide(Stores.layerStores()),
    Layer.provide(RaftNode.layerMemory(Stores.services))
  )
  return run(
    layer,
    Effect.fnUntraced(function*(lines) {
      yield* (yield* queue).offer(1, { id: "mail" })
      yield* Effect.sleep("5 seconds")
      assert.match(lines.join("\n"), /gave up on mail.*outer/)
    })
  )
})

it.effect.each(Object.entries(errors))(
  "a cron job continues after %s",
  ([, error]) =>
    run(
      cronOf({ execute: Effect.fail(error()), retry: Schedule.recurs(0) }),
      Effect.fnUntraced(function*() {
        yield* Effect.sleep("130 seconds")
        const [job] = yield* CronOverview.jobs
        assert.deepStrictEqual(job?.failures.map(({ why }) => why.includes("outer")), [true, true])
      })
    )
)

it.effect.each([["* * * * *", 1], ["1 * * * *", 0]] as const)(
  "a hung run of %s warns only if it delays the next occurrence",
  ([cron, count]) =>
    run(
      cronOf({ execute: Effect.never, lease: "1 hour" }, cron),
      Effect.fnUntraced(function*(lines) {
        yield* Effect.andThen(Effect.sleep("70 seconds"), TestClock.adjust("16 minutes"))
        assert.lengthOf(lines.filter((line) => line.includes("set `timeout`")), count)
      })
    )
)
