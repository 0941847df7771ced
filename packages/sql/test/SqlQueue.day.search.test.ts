/** Tests that a cluster with an idle queue and an hourly cron job writes only for the job's runs. */
import * as Sql from "@effect-raft/sql"
import * as SqlQueue from "@effect-raft/sql/SqlQueue"
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Array, Cron, DateTime, Effect, Layer, Schema } from "effect"
import { Raft, Replicated, ReplicatedCron } from "effect-raft"
import { PersistedQueue } from "effect/persistence"
import { isComplete } from "../../../test/fixtures/completeRun.ts"

const mails = PersistedQueue.make({ name: "mails", schema: Schema.String })

const idleHours = isComplete ? 24 : 2

it.effect("an idle cluster runs each hourly occurrence, writes little, and leaves the workers ready", () => {
  const hours: Array<number> = []
  const sent: Array<string> = []
  const worker = Effect.flatMap(mails, ({ take }) => Effect.forkScoped(take((to) => Effect.sync(() => sent.push(to)))))
  const hourly = ReplicatedCron.make({
    name: "hourly",
    cron: Cron.parseUnsafe("0 * * * *"),
    execute: (scheduled) => Effect.sync(() => hours.push(DateTime.toEpochMillis(scheduled) / 3_600_000))
  })
  const node = (options: Raft.Options) =>
    Layer.merge(Layer.effectDiscard(worker), hourly).pipe(
      Layer.provideMerge(SqlQueue.layer()),
      Layer.provide(Layer.effectDiscard(Raft.ready)),
      Layer.provideMerge(Replicated.node([Sql.service({ file: ":memory:" }), ReplicatedCron.layer], options))
    )
  return TestCluster.scenario(node, ({ leader }) =>
    Effect.gen(function*() {
      const last = leader.run(Raft.Raft.use(({ status }) => Effect.map(status, ({ last }) => last)))
      yield* Effect.sleep("1 minute")
      const before = yield* last
      yield* Effect.sleep(`${idleHours} hours`)
      const entries = (yield* last) - before
      yield* leader.run(Effect.flatMap(mails, ({ offer }) => offer("ada")))
      yield* Effect.sleep("1 second")
      assert.deepStrictEqual([hours, sent], [Array.range(1, idleHours), ["ada"]])
      // Each node sends a claim. The winner counts its attempt, records the result and releases the claim.
      assert.isAtMost(entries, idleHours * (3 + 3))
    }))
})
