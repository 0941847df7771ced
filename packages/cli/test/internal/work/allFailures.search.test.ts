/** `retry --all` and `delete --all` for each kind of work. */
import * as SqlQueue from "@effect-raft/sql/SqlQueue"
import { assert, it } from "@effect/vitest"
import { Array, Cron, DateTime, Effect, Layer, Schedule, Schema } from "effect"
import { Locks, Outbox, QueueWorker, type Raft, Replicated, ReplicatedCron } from "effect-raft"
import { PersistedQueue } from "effect/persistence"
import { sqlNode } from "../../../../../test/fixtures/sqlNode.ts"
import { storesNode } from "../../../../../test/fixtures/storesNode.ts"
import * as WorkCluster from "./WorkCluster.ts"

const name = "app/Orders.mails"
const numbers = Array.range(1, 12)

type Execute = (item: number) => Effect.Effect<void, string>
type Start = (
  execute: Execute
) => Effect.Effect<WorkCluster.Cli, unknown, Effect.Services<ReturnType<typeof WorkCluster.make>>>

const Mails = Outbox.schema(Schema.Int)

class Orders extends Replicated.Service<Orders>()("app/Orders", {
  state: Schema.Struct({ mails: Mails }),
  commands: { Place: Replicated.command({ payload: { item: Schema.Int } }) },
  queries: {}
}) {
  static readonly layer = Orders.toLayer(
    { mails: Outbox.empty(Mails) },
    { Place: ({ mails }, { item }) => [{ mails: Outbox.add(mails, item, { group: "all" }) }, undefined] }
  )
}

const queue = PersistedQueue.make({ name, schema: Schema.Int, maxAttempts: 1 })

const withQueue = (node: WorkCluster.Node<PersistedQueue.PersistedQueueFactory>): Start =>
  Effect.fnUntraced(function*(execute) {
    const { cli, n1 } = yield* WorkCluster.make(node)
    const jobs = yield* Effect.provide(queue, n1.services)
    // The order of the IDs as text differs from that of the offers.
    for (const item of numbers) yield* jobs.offer(item, { id: `${item}` })
    yield* Effect.provide(Layer.build(QueueWorker.make({ queue, execute, concurrency: 1 })), n1.services)
    yield* Effect.sleep("3 seconds")
    return cli
  })

const retry = Schedule.recurs(0)

const kinds: Readonly<Record<string, Start>> = {
  "an outbox": Effect.fnUntraced(function*(execute: Execute) {
    const mailer = Outbox.layer({ service: Orders, queue: "mails", retry, execute })
    const { cli, n1 } = yield* WorkCluster.make((options) =>
      Layer.provideMerge(mailer, Replicated.node([Orders.layer, Locks.layer], options))
    )
    yield* Effect.provide(
      Orders.use((orders) => Effect.forEach(numbers, (item) => orders.Place({ item }))),
      n1.services
    )
    yield* Effect.sleep("3 seconds")
    return cli
  }),
  SqlQueue: withQueue((options: Raft.Options) =>
    Layer.provideMerge(SqlQueue.layer(), sqlNode({ ...options, file: ":memory:" }))
  ),
  "the stores": withQueue((options: Raft.Options) => Layer.provideMerge(PersistedQueue.layer, storesNode(options))),
  "a cron job": Effect.fnUntraced(function*(execute: Execute) {
    const job = ReplicatedCron.make({
      name,
      cron: Cron.parseUnsafe("11-22 0 0 * * *", "UTC"),
      retry,
      execute: (scheduled) => execute(DateTime.getPartUtc(scheduled, "second") - 10)
    })
    const { cli } = yield* WorkCluster.make((options) =>
      Layer.provideMerge(job, Replicated.node([ReplicatedCron.layer], options))
    )
    yield* Effect.sleep("25 seconds")
    return cli
  })
}

it.effect.each(Object.entries(kinds))(
  "%s: each failure runs once more, in order, and can be deleted",
  ([, start]) =>
    WorkCluster.run(Effect.gen(function*() {
      const runs: Array<number> = []
      const cli = yield* start((item) => Effect.andThen(Effect.sync(() => runs.push(item)), Effect.fail("down")))
      const failed = Effect.map(cli("work", "--json"), ({ out }) => JSON.parse(out).failures.length)
      assert.deepStrictEqual(runs.splice(0), numbers)
      for (const args of [[name], [name, "1", "--all"], ["other", "--all"]]) {
        assert.strictEqual((yield* cli("retry", ...args)).code, 2)
      }
      const retried = yield* cli("retry", name, "--all", "--json")
      assert.deepStrictEqual([retried.code, retried.err], [0, ""])
      assert.deepInclude(JSON.parse(retried.out).retried[0], { name, count: 12 })
      yield* Effect.sleep("5 seconds")
      assert.deepStrictEqual([runs.splice(0), yield* failed], [numbers, 12])

      const deleted = yield* cli("delete", name, "--all", "--yes")
      assert.deepStrictEqual(deleted, { code: 0, out: `Deleted 12 failures of ${name}.`, err: "" })
      yield* cli("retry", name, "--all")
      yield* Effect.sleep("2 seconds")
      assert.deepStrictEqual([runs, yield* failed], [[], 0])
    }))
)
