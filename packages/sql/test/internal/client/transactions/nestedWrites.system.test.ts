/** The rollback of a nested transaction, beside other statements of its transaction. */
import * as Drizzle from "@effect-raft/sql/DrizzlePromise"
import * as SqlQueue from "@effect-raft/sql/SqlQueue"
import { describe, expect, it } from "@effect/vitest"
import { Effect, Fiber, Latch, Layer, Schema } from "effect"
import { PersistedQueue } from "effect/persistence"
import { SqlClient } from "effect/sql"
import { inspect } from "node:util"
import { backends } from "../../../backends.ts"

const insert = "INSERT INTO orders VALUES (1)"
const failure = "has also undone a concurrent write"

const setUp = Effect.gen(function*() {
  const [sql, db] = [yield* SqlClient.SqlClient, yield* Drizzle.make()]
  yield* sql`CREATE TABLE orders (id CHECK (id > 0))`
  /** Runs `work` while a nested transaction is open, which then runs `end`. */
  const beside = <E>(work: Effect.Effect<unknown, E>, end: Effect.Effect<unknown, string> = Effect.fail("no")) =>
    Effect.gen(function*() {
      const [isOpen, isDone] = [yield* Latch.make(), yield* Latch.make()]
      const inner = yield* Effect.forkChild(sql.withTransaction(Effect.all([isOpen.open, isDone.await, end])))
      yield* Effect.all([isOpen.await, work, isDone.open, Fiber.await(inner)])
    })
  /** The transaction's error, or else the number of rows that it has stored. */
  const outcomeOf = (transaction: Promise<unknown>) =>
    transaction.then(async () => (await db.run("DELETE FROM orders")).changes, inspect)
  const run = <E>(body: Effect.Effect<unknown, E>) => outcomeOf(Effect.runPromise(sql.withTransaction(body)))
  return { beside, db, outcomeOf, run, sql, write: sql.unsafe(insert) }
})

describe.each(backends)("a nested rollback on %s", (_, backend) => {
  const test = (name: string, body: (tools: Effect.Success<typeof setUp>) => Promise<void>) =>
    it.live(name, () =>
      Effect.flatMap(setUp, (tools) => Effect.promise(() => body(tools))).pipe(
        Effect.provideServiceEffect(SqlClient.SqlClient, backend)
      ))

  test("fails the transaction if it undoes an outer write", async ({ beside, db, outcomeOf, run, sql, write }) => {
    expect(await run(beside(write))).toContain(failure)
    expect(await run(beside(sql.batch([write, write])))).toContain(failure)
    expect(await run(beside(sql.unsafe(`${insert}; ${insert}`)))).toContain(failure)
    expect(await run(sql.withTransaction(beside(write)))).toContain(failure)
    const checkout = db.transaction((tx) =>
      Promise.allSettled([tx.transaction((inner) => inner.run("INSERT INTO orders VALUES (0)")), tx.run(insert)])
    )
    expect(await outcomeOf(checkout)).toContain(failure)
    expect(await db.all("SELECT * FROM orders")).toEqual([])
  })

  test("fails the transaction if it undoes a merged offer", async ({ beside, run, sql }) => {
    const offers = Effect.gen(function*() {
      const queue = yield* PersistedQueue.make({ name: "mails", schema: Schema.Number })
      const series = Effect.forEach(Array.from({ length: 12 }, (_, at) => at), (at) => queue.offer(at))
      return yield* Effect.promise(() => run(Effect.andThen(series, beside(series))))
    })
    const layer = Layer.provide(SqlQueue.layer(), Layer.succeed(SqlClient.SqlClient, sql))
    expect(await Effect.runPromise(Effect.provide(offers, layer))).toContain(failure)
  })

  test("lets the transaction commit if it loses nothing", async ({ beside, db, outcomeOf, run, sql, write }) => {
    const failing = Effect.ignore(sql.withTransaction(Effect.andThen(write, Effect.fail("no"))))
    expect(await run(Effect.all([write, failing, write]))).toBe(2)
    expect(await run(Effect.all([failing, sql.withTransaction(write), failing], { concurrency: 3 }))).toBe(1)
    expect(await run(Effect.andThen(beside(write, Effect.void), failing))).toBe(1)
    expect(await run(beside(sql`SELECT * FROM orders`))).toBe(0)
    expect(await run(beside(Effect.ignore(sql`INSERT INTO orders VALUES (0)`)))).toBe(0)
    const throughOuterHandle = db.transaction(async (tx) => {
      await tx.transaction(() => tx.run(insert).then(() => Promise.reject(new Error("no")))).catch(() => {})
      const effect = Effect.andThen(Effect.promise(() => tx.run(insert)), Effect.fail("no"))
      await Drizzle.runEffect(tx, Effect.ignore(sql.withTransaction(effect)))
      await tx.run(insert)
    })
    expect(await outcomeOf(throughOuterHandle)).toBe(1)
  })
})
