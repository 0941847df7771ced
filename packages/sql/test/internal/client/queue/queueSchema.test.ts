/** The job table loses Effect's index on `(sequence, acquired_by)`. */
import * as Sql from "@effect-raft/sql"
import * as SqlQueue from "@effect-raft/sql/SqlQueue"
import { TestCluster } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { Raft, Replicated } from "effect-raft"
import { Transport } from "effect-raft/Transport"
import { PersistedQueue } from "effect/persistence"
import { SqlClient, Statement } from "effect/sql"
import { member, offer, query, queue } from "./Jobs.ts"

const addIndex = query("CREATE INDEX idx_effect_queue_update ON effect_queue (sequence, acquired_by)")
const hasIndex = Effect.map(
  query("SELECT 1 FROM sqlite_schema WHERE name = 'idx_effect_queue_update'"),
  (rows) => rows.length > 0
)
const take = Effect.flatMap(queue, (jobs) => jobs.take(Effect.succeed))
const start = Effect.scoped(Layer.build(Layer.fresh(SqlQueue.layerStore())))

it.effect("a member drops the index of an existing table once, and a remote client does not try to", () => {
  const kinds = new Set<string>()
  const database = Sql.service({ file: ":memory:", allows: ({ kind }) => kinds.add(kind) && kind !== "schema" })
  return TestCluster.scenario(database, ({ leader, network }) =>
    Effect.gen(function*() {
      yield* leader.run(Effect.andThen(start, addIndex))
      const members = ["n1", "n2", "n3"].map((id) => ({ id, address: id }))
      const client = yield* SqlQueue.layer().pipe(
        Layer.provideMerge(Sql.layerClient()),
        Layer.provide(Replicated.client([Sql.Remote], { members })),
        Layer.provide(Layer.succeed(Transport, Transport.of({ join: network.join }))),
        Layer.build
      )
      yield* Effect.provide(offer(1), client)
      assert.isTrue(yield* leader.run(hasIndex))

      yield* leader.run(start)
      assert.isFalse(yield* leader.run(hasIndex))
      const lastIndex = leader.run(Raft.Raft.use((raft) => Effect.map(raft.status, ({ last }) => last)))
      assert.strictEqual(yield* lastIndex, yield* Effect.andThen(leader.run(start), lastIndex))
      assert.strictEqual(yield* Effect.provide(take, client), 1)
      assert.sameMembers([...kinds], ["read", "change"])
    }))
})

it.effect("a member starts although it cannot drop the index", () =>
  Effect.gen(function*() {
    yield* addIndex
    const sql = yield* SqlClient.SqlClient
    yield* Effect.provideService(
      start,
      Statement.CurrentTransformer,
      (each) => Effect.succeed(each.compile()[0].startsWith("DROP") ? sql`DROP INDEX missing` : each)
    )
    assert.isTrue(yield* hasIndex)
  }).pipe(Effect.provide(member)))

it.effect("no statement of either store has another plan without the index", () =>
  Effect.gen(function*() {
    const sql = yield* SqlClient.SqlClient
    const statements = new Map<string, ReadonlyArray<unknown>>()
    const work = Effect.gen(function*() {
      const jobs = yield* queue
      yield* jobs.offer(1, { id: "once", deduplicate: "untilExecuted" })
      yield* Effect.ignore(jobs.take(() => Effect.fail("no")))
      yield* Effect.ignore(Effect.timeout(jobs.take(() => Effect.never), "40 seconds"))
      yield* take
    })
    for (const store of [SqlQueue.layerStore(), PersistedQueue.layerStoreSql()]) {
      yield* work.pipe(
        Effect.provide(Layer.fresh(Layer.provide(PersistedQueue.layer, store))),
        Effect.provideService(
          Statement.CurrentTransformer,
          (each) => Effect.as(Effect.sync(() => statements.set(...each.compile())), each)
        )
      )
    }
    const plans = Effect.forEach(
      [...statements].filter(([text]) => /^\s*(SELECT|UPDATE|DELETE)/.test(text)),
      ([text, params]) =>
        Effect.map(sql.unsafe(`EXPLAIN QUERY PLAN ${text}`, params).values, (rows) => rows.map((row) => row.at(-1)))
    )
    const without = yield* plans
    assert.match(without.join(), /SEARCH effect_queue USING INTEGER PRIMARY KEY/)
    assert.deepStrictEqual(yield* Effect.andThen(addIndex, plans), without)
  }).pipe(Effect.provide(member)))
