/** Statements that run inside a transaction, but not through its handle. */
import * as Sql from "@effect-raft/sql"
import * as Drizzle from "@effect-raft/sql/DrizzlePromise"
import * as Kysely from "@effect-raft/sql/Kysely"
import { assert, describe, expect, it, vi } from "@effect/vitest"
import { Effect, Queue, Stream } from "effect"
import { SqlClient } from "effect/sql"
import { CompiledQuery } from "kysely"
import { Migrator } from "kysely/migration"
import { inspect } from "node:util"
import { backends } from "../../../backends.ts"
import { clientOf, serve } from "../../../route.ts"
import { startMember } from "../../../singleMember.ts"

type Body = (run: (sql: string) => Promise<unknown>) => Promise<unknown>

const insert = "INSERT INTO log VALUES (1)"
const select = "SELECT n FROM counter"
const refusal = "tx, not db"

const setUp = Effect.gen(function*() {
  const [sql, drizzle, kysely] = [yield* SqlClient.SqlClient, yield* Drizzle.make(), yield* Kysely.make()]
  yield* sql`CREATE TABLE log (n); CREATE TABLE counter (n); INSERT INTO counter VALUES (0)`
  const callbacks = [
    (body: Body) => drizzle.transaction((tx) => body((text) => tx.all(text))),
    (body: Body) => kysely.transaction().execute((trx) => body((text) => trx.executeQuery(CompiledQuery.raw(text))))
  ]
  const inEffect = (body: Body) =>
    Effect.runPromise(sql.withTransaction(Effect.flatMap(
      Effect.context(),
      (context) => Effect.promise(() => body((text) => Effect.runPromiseWith(context)(sql.unsafe(text))))
    )))
  // Another caller, which a callback wakes synchronously.
  const jobs = yield* Queue.make<() => void>()
  const work = Effect.flatMap(Queue.take(jobs), (done) => Effect.map(sql`UPDATE counter SET n = n + 1`, done))
  yield* Effect.forkChild(Effect.forever(work), { startImmediately: true })
  return {
    callbacks,
    drizzle,
    kysely,
    sql,
    transactions: [...callbacks, inEffect],
    interfere: () => new Promise<void>((done) => Queue.offerUnsafe(jobs, done)),
    drain: async () => (await drizzle.run("DELETE FROM log")).changes
  }
})

describe.each(backends)("a statement beside a transaction's handle on %s", (_, backend) => {
  const test = (name: string, body: (tools: Effect.Success<typeof setUp>) => Promise<void>) =>
    it.live(name, () =>
      Effect.flatMap(setUp, (tools) => Effect.promise(() => body(tools))).pipe(
        Effect.provideServiceEffect(SqlClient.SqlClient, backend)
      ))

  test("fails if it writes", async ({ callbacks, drain, drizzle, kysely, sql, transactions }) => {
    const writes = [
      () => drizzle.run(insert),
      () => drizzle.run(`${select}; ${insert}`),
      () => drizzle.batch([drizzle.all(select), drizzle.run(insert)]),
      () => kysely.executeQuery(CompiledQuery.raw(`${insert} RETURNING 1`)),
      () => kysely.startTransaction().execute(),
      ...callbacks.map((transaction) => () => transaction((run) => run(insert)))
    ]
    for (const transaction of transactions) {
      for (const write of writes) expect(await transaction(write).catch(inspect)).toContain(refusal)
    }
    for (const transaction of callbacks) {
      expect(await transaction(() => Effect.runPromise(sql.unsafe(insert))).catch(inspect)).toContain(refusal)
    }
    expect(await drain()).toBe(0)
  })

  test("fails in a migration of Kysely", async ({ drizzle, kysely }) => {
    const provider = { getMigrations: async () => ({ first: { up: async () => void await drizzle.run(insert) } }) }
    expect(inspect((await new Migrator({ db: kysely, provider }).migrateToLatest()).error)).toContain(refusal)
  })

  test("joins it if it reads unwritten tables", async ({ callbacks, drizzle, interfere, kysely, sql, transactions }) => {
    const reads = [
      () => drizzle.all(select),
      async () => (await drizzle.batch([drizzle.all(select), drizzle.all(select)]))[1],
      async () => (await kysely.executeQuery(CompiledQuery.raw(select))).rows,
      () =>
        kysely.transaction().setAccessMode("read only")
          .execute(async (trx) => (await trx.executeQuery(CompiledQuery.raw(select))).rows)
    ]
    const report = Effect.provideService(Sql.readOnly(Sql.readOnly(sql.unsafe(select))), SqlClient.SqlClient, sql)
    const effects = [sql.unsafe(select), Stream.runCollect(sql.unsafe(select).stream), report]
    for (const transaction of transactions) {
      const own = callbacks.includes(transaction) ? effects.map((effect) => () => Effect.runPromise(effect)) : []
      for (const read of [...reads, ...own]) {
        await drizzle.run("UPDATE counter SET n = 0")
        const seen: Array<unknown> = []
        await transaction(async (run) => {
          if (seen.push(await read()) === 1) await interfere()
          await run("UPDATE counter SET n = 9")
        })
        expect(seen).toEqual([[{ n: 0 }], [{ n: 1 }]])
        const after = (write: string) => transaction((run) => run(write).then((): Promise<unknown> => read()))
        expect(await after(insert)).toEqual([{ n: 9 }])
        expect(await after("UPDATE counter SET n = 5").catch(inspect)).toContain(refusal)
      }
    }
  })

  test("runs on its own in a branch that outlives a failed transaction", async ({ drain, drizzle, transactions }) => {
    for (const transaction of transactions) {
      const gate = Promise.withResolvers<void>()
      let late: Promise<unknown> = Promise.resolve()
      await transaction(() =>
        Promise.all([late = gate.promise.then(() => drizzle.run(insert)), Promise.reject(new Error("no"))])
      )
        .catch(() => gate.resolve())
      await late
      expect(await drain()).toBe(1)
    }
  })

  test("nests in the innermost level through any handle", async ({ drain, drizzle, kysely, sql }) => {
    const failing = Effect.ignore(sql.withTransaction(Effect.andThen(sql.unsafe(insert), Effect.fail("no"))))
    const exact = Effect.provideService(sql.withTransaction(sql.unsafe(select)), SqlClient.SafeIntegers, true)
    await drizzle.transaction((tx) =>
      tx.transaction(async () => {
        await Promise.all([1, 2].map(() => tx.transaction((inner) => inner.run(insert))))
        await Drizzle.runEffect(tx, Effect.all([failing, sql.withTransaction(sql.unsafe(insert))], { concurrency: 2 }))
        expect(await Drizzle.runEffect(tx, exact)).toEqual([{ n: 0n }])
      })
    )
    expect(await drain()).toBe(3)
    await kysely.transaction().execute((trx) => {
      const nest = (body: () => Promise<unknown>) => Kysely.runEffect(trx, sql.withTransaction(Effect.promise(body)))
      return nest(() => nest(() => Kysely.runEffect(trx, Effect.andThen(failing, sql.unsafe(insert)))))
    })
    expect(await drain()).toBe(1)
  })

  it.live("runs on its own in another cluster", () =>
    Effect.gen(function*() {
      const [own, other] = yield* Effect.replicateEffect(
        Effect.provideServiceEffect(setUp, SqlClient.SqlClient, backend),
        2
      )
      assert(own !== undefined && other !== undefined)
      const readOnly = (body: () => Promise<unknown>) =>
        own.kysely.transaction().setAccessMode("read only").execute(body)
      yield* Effect.promise(async () => {
        for (const transaction of [...own.transactions, readOnly]) {
          await transaction(() =>
            other.drizzle.run(insert).then(() => other.drizzle.transaction((tx) => tx.run(insert)))
          )
          expect(await other.drain()).toBe(2)
          expect(await transaction(() => other.drizzle.transaction(() => own.drizzle.run(insert))).catch(inspect))
            .toContain(refusal)
        }
      })
    }))

  test("starts a read-only transaction after it has failed", async ({ drizzle, sql }) => {
    const report = Effect.provideService(Sql.readOnly(sql.unsafe(select)), SqlClient.SqlClient, sql)
    const gate = Promise.withResolvers<void>()
    let late: Promise<unknown> = Promise.resolve()
    await drizzle.transaction(() => {
      late = gate.promise.then(() => Effect.runPromise(report))
      return Promise.reject(new Error("no"))
    }).catch(() => gate.resolve())
    expect(await late).toEqual([{ n: 0 }])
  })

  test("runs before, beside and after it", async ({ drain, drizzle, sql }) => {
    const write = Effect.promise(() => drizzle.run(insert))
    const started = Effect.runPromise(sql.withTransaction(Effect.sleep(5)))
    await Promise.all([drizzle.run(insert), started])
    await Effect.runPromise(sql.withTransaction(sql.afterCommit(Effect.asVoid(write))))
    await Effect.runPromise(Effect.catch(sql.withTransaction(Effect.fail("no")), () => write))
    await drizzle.transaction((tx) => Drizzle.runEffect(tx, sql.afterCommit(Effect.asVoid(write))))
    await drizzle.transaction(() => Promise.reject(new Error("no"))).catch(() => drizzle.run(insert))
    expect(await drain()).toBe(5)
  })

  it.live("fails on the first ORM instance, if the transaction creates it", () =>
    Effect.gen(function*() {
      const sql = yield* SqlClient.SqlClient
      const write = Effect.flatMap(Drizzle.make(), (db) => Effect.tryPromise(() => db.run("CREATE TABLE log (n)")))
      expect(inspect((yield* Effect.flip(sql.withTransaction(write))).cause)).toContain(refusal)
    }).pipe(Effect.provideServiceEffect(SqlClient.SqlClient, backend)))

  test("works with the ORMs of another copy of the package", async ({ drain, drizzle, kysely, sql }) => {
    vi.resetModules()
    const OtherDrizzle = await import("@effect-raft/sql/DrizzlePromise")
    const OtherKysely = await import("@effect-raft/sql/Kysely")
    expect(OtherDrizzle.make).not.toBe(Drizzle.make)
    const db = Effect.runSync(Effect.provideService(OtherDrizzle.make(), SqlClient.SqlClient, sql))
    expect(await db.transaction(() => drizzle.run(insert)).catch(inspect)).toContain(refusal)
    await drizzle.transaction((tx) => OtherDrizzle.runEffect(tx, sql.unsafe(insert)))
    await kysely.transaction().execute((trx) => OtherKysely.runEffect(trx, sql.unsafe(insert)))
    expect(await drain()).toBe(2)
    const { hasLazy } = await import("../../../../src/internal/client/values/lazyProperty.ts")
    expect(await drizzle.transaction(async (tx) => hasLazy(await tx.run(insert)))).toBe(true)
  })
})

it.live("rejects a write through another client of the transaction's cluster", () =>
  Effect.gen(function*() {
    const member = yield* startMember()
    const { drizzle } = yield* Effect.provideService(setUp, SqlClient.SqlClient, member)
    const remote = yield* Effect.provideServiceEffect(
      Drizzle.make(),
      SqlClient.SqlClient,
      clientOf({ urls: [yield* serve(member)] })
    )
    yield* Effect.promise(async () => {
      expect(await drizzle.transaction(() => remote.run(insert)).catch(inspect)).toContain(refusal)
      expect(await remote.transaction(() => drizzle.run(insert)).catch(inspect)).toContain(refusal)
      expect(await drizzle.transaction(() => remote.batch([remote.all(select)]))).toEqual([[{ n: 0 }]])
    })
  }))
