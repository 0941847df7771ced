/** The queue on a database file, over HTTP, and in the transactions of ORMs. */
import * as DrizzlePromise from "@effect-raft/sql/DrizzlePromise"
import * as SqlKysely from "@effect-raft/sql/Kysely"
import * as SqlQueue from "@effect-raft/sql/SqlQueue"
import { expect, it } from "@effect/vitest"
import { Effect, Fiber, Layer, Schema, String } from "effect"
import { PersistedQueue } from "effect/persistence"
import { SqlClient } from "effect/sql"
import { join } from "node:path"
import { vi } from "vitest"
import { temporaryDirectory } from "../../../test/fixtures/temporaryDirectory.ts"
import { ApplyPipeline } from "../src/internal/workers/applyPipeline.ts"
import { backends } from "./backends.ts"
import { clientOf, serve } from "./route.ts"
import { startMember } from "./singleMember.ts"

const queueOn = (sql: SqlClient.SqlClient) =>
  Effect.flatMap(
    Layer.build(Layer.provide(SqlQueue.layer({ tableName: "myJobs" }), Layer.succeed(SqlClient.SqlClient, sql))),
    (services) => Effect.provide(PersistedQueue.make({ name: "jobs", schema: Schema.String }), services)
  )

it.live("a member with a file and an HTTP client receive each other's jobs", () =>
  Effect.gen(function*() {
    const names = { transformQueryNames: String.camelToSnake, transformResultNames: String.snakeToCamel }
    const sql = yield* startMember({ ...names, file: join(yield* temporaryDirectory, "app.db") })
    const local = yield* queueOn(sql)
    const remote = yield* queueOn(
      yield* clientOf({ ...names, urls: [yield* serve(sql, { allows: ["read", "change"] })] })
    )
    for (const [from, to] of [[local, remote], [remote, local]] as const) {
      const worker = yield* Effect.forkChild(to.take(Effect.succeed))
      yield* Effect.delay(from.offer("a"), 300)
      expect(yield* Fiber.join(worker)).toBe("a")
    }
  }))

it.live("a member with a waiting worker applies unclaimed jobs promptly, but buffers other writes", () =>
  Effect.gen(function*() {
    const sql = yield* startMember({ file: join(yield* temporaryDirectory, "app.db") })
    const queue = yield* queueOn(sql)
    const producer = yield* queueOn(sql)
    yield* sql`CREATE TABLE orders (n)`
    yield* Effect.forkChild(Effect.forever(queue.take(Effect.succeed)))
    using send = vi.spyOn(ApplyPipeline.prototype, "send")
    const isObserved = (text: string) => {
      const [pipeline] = send.mock.contexts
      const command = send.mock.calls.flatMap(([all]) => all).findLast(({ payload }) =>
        Buffer.from(payload).includes(text)
      )
      return pipeline instanceof ApplyPipeline ? command && pipeline.isObserved(command) : undefined
    }
    const writes = Effect.all([sql`INSERT INTO orders VALUES (1)`, producer.offer("a receipt")])
    yield* Effect.repeat(writes, { until: () => isObserved("orders") === false, times: 100 })
    yield* Effect.repeat(writes, { until: () => isObserved("a receipt") === true, times: 100 })
    const claimed = Effect.delay(queue.offer("claimed at once"), 20)
    yield* Effect.repeat(claimed, { until: () => isObserved("claimed at once") === false, times: 100 })
    expect(["orders", "a receipt", "claimed at once"].map(isObserved)).toEqual([false, true, false])
  }))

it.live("an HTTP client polls one queue although its own offers keep another busy", () =>
  Effect.gen(function*() {
    const sql = yield* startMember()
    const local = yield* queueOn(sql)
    const client = yield* clientOf({ urls: [yield* serve(sql, { allows: ["read", "change"] })] })
    const services = yield* Layer.build(
      Layer.provide(SqlQueue.layer({ tableName: "myJobs" }), Layer.succeed(SqlClient.SqlClient, client))
    )
    const queueOf = (name: string) => Effect.provide(PersistedQueue.make({ name, schema: Schema.String }), services)
    const worker = yield* Effect.forkChild((yield* queueOf("jobs")).take(Effect.succeed))
    yield* Effect.forkChild(Effect.forever(Effect.delay((yield* queueOf("busy")).offer("b"), 100)))
    yield* Effect.delay(local.offer("a"), 500)
    expect(yield* Effect.timeout(Fiber.join(worker), "30 seconds")).toBe("a")
  }))

it.live.each(backends)(
  "a job commits or rolls back with a Drizzle or Kysely transaction on %s",
  ([, backend]) =>
    Effect.gen(function*() {
      const queue = yield* queueOn(yield* SqlClient.SqlClient)
      const [drizzle, kysely] = [yield* DrizzlePromise.make(), yield* SqlKysely.make()]
      const transactions: ReadonlyArray<(effect: Effect.Effect<unknown, unknown>) => Promise<unknown>> = [
        (effect) => drizzle.transaction((each) => DrizzlePromise.runEffect(each, effect)),
        (effect) => kysely.transaction().execute((each) => SqlKysely.runEffect(each, effect))
      ]
      for (const transaction of transactions) {
        const failing = Effect.andThen(queue.offer("rolled back"), Effect.fail("refused"))
        yield* Effect.promise(() => expect(transaction(failing)).rejects.toBe("refused"))
        yield* Effect.promise(() => transaction(queue.offer("committed")))
        expect(yield* queue.take(Effect.succeed)).toBe("committed")
      }
    }).pipe(Effect.provideServiceEffect(SqlClient.SqlClient, backend))
)

it.live("a transaction is retried if its offer is the statement that finds a conflict", () =>
  Effect.gen(function*() {
    const sql = yield* startMember()
    const queue = yield* queueOn(sql)
    yield* sql`CREATE TABLE t AS SELECT 'old' AS value`
    yield* sql.withTransaction(Effect.gen(function*() {
      const value = (yield* sql`SELECT value FROM t`.values).join()
      if (value === "old") yield* Effect.promise(() => Effect.runPromise(sql`UPDATE t SET value = 'new'`))
      yield* queue.offer(value)
    }))
    expect(yield* queue.take(Effect.succeed)).toBe("new")
  }))
