/** Tests that a virtual day with an idle queue and an hourly cron job writes only for the job's runs. */
import * as Sql from "@effect-raft/sql"
import * as SqlQueue from "@effect-raft/sql/SqlQueue"
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Array, Cron, DateTime, Effect, Layer, Schema } from "effect"
import { Raft, Replicated, ReplicatedCron } from "effect-raft"
import { PersistedQueue } from "effect/persistence"

const mails = PersistedQueue.make({ name: "mails", schema: Schema.String })

it.effect("an idle day runs each hourly occurrence, writes little, and leaves the workers ready", () => {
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
      yield* Effect.sleep("1 day")
      const entries = (yield* last) - before
      yield* leader.run(Effect.flatMap(mails, ({ offer }) => offer("ada")))
      yield* Effect.sleep("1 second")
      assert.deepStrictEqual([hours, sent], [Array.range(1, 24), ["ada"]])
      // Each node sends a claim. The winner counts its attempt, records the result and releases the claim.
      assert.isAtMost(entries, 24 * (3 + 3))
    }))
})
