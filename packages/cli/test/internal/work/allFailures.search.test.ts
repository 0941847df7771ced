/** `retry --all` and `delete --all` for each kind of work. */
import * as SqlQueue from "@effect-raft/sql/SqlQueue"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { assert, it } from "@effect/vitest"
import { Array, Cron, DateTime, Effect, Latch, Layer, Option, Schedule, Schema } from "effect"
import { Locks, Outbox, QueueWorker, type Raft, Replicated, ReplicatedCron } from "effect-raft"
import { PersistedQueue } from "effect/persistence"
import { sqlNode } from "../../../../../test/fixtures/sqlNode.ts"
import { storesNode } from "../../../../../test/fixtures/storesNode.ts"
import * as Connect from "../../../src/internal/connection/connect.ts"
import { targetOf } from "../../../src/internal/work/source.ts"
import * as Sources from "../../../src/internal/work/sources.ts"
import * as WorkCluster from "./WorkCluster.ts"

const name = "app/Orders.mails"
const numbers = Array.range(1, 12)

type Cluster = Pick<Effect.Success<ReturnType<typeof WorkCluster.make>>, "cli" | "transport">
type Execute = (item: number) => Effect.Effect<void, string>
type Start = (
  execute: Execute
) => Effect.Effect<Cluster, unknown, Effect.Services<ReturnType<typeof WorkCluster.make>>>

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
    const cluster = yield* WorkCluster.make(node)
    const jobs = yield* Effect.provide(queue, cluster.n1.services)
    // The order of the IDs as text differs from that of the offers.
    for (const item of numbers) yield* jobs.offer(item, { id: `${item}` })
    yield* Effect.provide(Layer.build(QueueWorker.make({ queue, execute, concurrency: 1 })), cluster.n1.services)
    yield* Effect.sleep("3 seconds")
    return cluster
  })

const retry = Schedule.recurs(0)

const kinds: Readonly<Record<string, Start>> = {
  "an outbox": Effect.fnUntraced(function*(execute: Execute) {
    const mailer = Outbox.layer({ service: Orders, queue: "mails", retry, execute })
    const cluster = yield* WorkCluster.make((options) =>
      Layer.provideMerge(mailer, Replicated.node([Orders.layer, Locks.layer], options))
    )
    yield* Effect.provide(
      Orders.use((orders) => Effect.forEach(numbers, (item) => orders.Place({ item }))),
      cluster.n1.services
    )
    yield* Effect.sleep("3 seconds")
    return cluster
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
    const cluster = yield* WorkCluster.make((options) =>
      Layer.provideMerge(job, Replicated.node([ReplicatedCron.layer], options))
    )
    yield* Effect.sleep("25 seconds")
    return cluster
  })
}

/** Lists the failures, runs `meanwhile` in place of the confirmation, and returns how many are then deleted. */
const deleteAfter = ({ transport }: Cluster, meanwhile: Effect.Effect<void, unknown>) => {
  const flags = { nodes: Option.some("n1=n1:1"), cluster: Option.none(), settings: Option.none() }
  return Connect.using(
    flags,
    Effect.fnUntraced(function*(connection: Connect.Cluster) {
      const target = yield* targetOf(connection)
      const selections = (yield* Effect.forEach(Sources.all(), (source) => source.select(target, name))).flat()
      assert.deepStrictEqual(selections.map(({ count }) => count), [12])
      yield* meanwhile
      let deleted = 0
      for (const { apply } of selections) yield* apply("delete", (count) => void (deleted += count))
      return deleted
    })
  ).pipe(Effect.provideService(Connect.Network, transport), Effect.provide(NodeServices.layer))
}

it.effect.each(Object.entries(kinds))(
  "%s: each failure runs once more, in order, and can be deleted",
  ([, start]) =>
    WorkCluster.run(Effect.gen(function*() {
      const runs: Array<number> = []
      const mayEnd = Latch.makeUnsafe(true)
      const cluster = yield* start((item) =>
        Effect.sync(() => runs.push(item)).pipe(Effect.andThen(mayEnd.await), Effect.andThen(Effect.fail("down")))
      )
      const { cli } = cluster
      const failed = Effect.map(cli("work", "--json"), ({ out }) => JSON.parse(out).failures.length)
      assert.deepStrictEqual(runs.splice(0), numbers)
      for (const args of [[name], [name, "1", "--all"], ["other", "--all"]]) {
        assert.strictEqual((yield* cli("retry", ...args)).code, 2)
      }
      yield* mayEnd.close
      const retryAll = Effect.gen(function*() {
        const retried = yield* cli("retry", name, "--all", "--json")
        assert.deepStrictEqual([retried.code, retried.err], [0, ""])
        assert.deepInclude(JSON.parse(retried.out).retried[0], { name, count: 12 })
      })
      assert.strictEqual(yield* deleteAfter(cluster, retryAll), 0, "work that was retried meanwhile must be kept")
      yield* mayEnd.open
      yield* Effect.sleep("5 seconds")
      assert.deepStrictEqual([runs.splice(0), yield* failed], [numbers, 12])

      const deleted = yield* cli("delete", name, "--all", "--yes")
      assert.deepStrictEqual(deleted, { code: 0, out: `Deleted 12 failures of ${name}.`, err: "" })
      yield* cli("retry", name, "--all")
      yield* Effect.sleep("2 seconds")
      assert.deepStrictEqual([runs, yield* failed], [[], 0])
    }))
)
