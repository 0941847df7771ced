/** Writes that an ORM's transaction callback makes outside its transaction. */
import * as Drizzle from "@effect-raft/sql/DrizzlePromise"
import * as Kysely from "@effect-raft/sql/Kysely"
import { describe, expect, it, vi } from "@effect/vitest"
import { Effect, Queue } from "effect"
import { SqlClient } from "effect/sql"
import { CompiledQuery } from "kysely"
import { setTimeout } from "node:timers/promises"
import { inspect } from "node:util"
import * as Logs from "../../../../../../test/fixtures/Logs.ts"
import { track } from "../../../../src/internal/client/transactions/outsideWrites.ts"
import { backends } from "../../../backends.ts"

type Body = (run: (sql: string) => Promise<unknown>) => Promise<unknown>

const insert = "INSERT INTO log VALUES (random())"

const setUp = Effect.gen(function*() {
  const [sql, drizzle, kysely] = [yield* SqlClient.SqlClient, yield* Drizzle.make(), yield* Kysely.make()]
  yield* sql`CREATE TABLE log (n); CREATE TABLE counter (n); INSERT INTO counter VALUES (0)`
  const transactions = [
    (body: Body) => drizzle.transaction((tx) => body((text) => tx.all(text))),
    (body: Body) => kysely.transaction().execute((trx) => body((text) => trx.executeQuery(CompiledQuery.raw(text))))
  ] as const
  const writes = [
    () => drizzle.run(insert),
    () => drizzle.batch([drizzle.run(insert)]),
    () => kysely.executeQuery(CompiledQuery.raw(`${insert} RETURNING 1`)),
    () => Effect.runPromise(sql.unsafe(insert)),
    ...transactions.map((transaction) => () => transaction((run) => run(insert)))
  ]
  // Another caller, which each callback wakes synchronously.
  const jobs = yield* Queue.make<() => void>()
  const work = Effect.flatMap(Queue.take(jobs), (done) => Effect.map(sql`UPDATE counter SET n = n + 1`, done))
  yield* Effect.forkChild(Effect.forever(work), { startImmediately: true })
  /** Runs `body` in three attempts of a transaction. */
  const contended = (body: (attempt: number) => Promise<unknown>, transaction = transactions[0]) => {
    let attempts = 0
    return transaction(async (run) => {
      await run("SELECT n FROM counter")
      const result = await body(++attempts)
      if (attempts < 3) await new Promise<void>((done) => Queue.offerUnsafe(jobs, done))
      await run("UPDATE counter SET n = n + 1")
      return [attempts, result]
    })
  }
  return {
    contended,
    drizzle,
    kysely,
    sql,
    transactions,
    writes,
    drain: async () => (await drizzle.run("DELETE FROM log")).changes
  }
})

describe.each(backends)("outside writes on %s", (_, backend) => {
  const test = (name: string, body: (tools: Effect.Success<typeof setUp>) => Promise<void>) =>
    it.live(name, () =>
      Effect.flatMap(setUp, (tools) => Effect.promise(() => body(tools))).pipe(
        Effect.provideServiceEffect(SqlClient.SqlClient, backend)
      ))

  test("does not repeat the write of a branch that outlives a rejected retry", async ({ contended, drain, drizzle }) => {
    let late: Promise<unknown> = Promise.resolve()
    const failure = await contended((attempt) => {
      const changing = drizzle.run(`INSERT INTO log VALUES (${attempt})`).execute()
      late = Promise.allSettled([changing]).then(() => setTimeout(20)).then(() => drizzle.run(insert))
      return Promise.all([changing, late])
    }).catch(inspect)
    await Promise.allSettled([late])
    expect(failure).toContain("tx, not db")
    expect(await drain()).toBe(2)
  })

  test("replays the write of a branch that outlives a failed first attempt", async ({ drain, drizzle }) => {
    const attempt = track((other: Promise<void>) =>
      Promise.all([other, setTimeout(20).then(() => drizzle.run(insert))])
    )
    await attempt(Promise.reject(new Error("conflict"))).catch(() => attempt(Promise.resolve()))
    expect(await drain()).toBe(1)
  })

  test("commits a write once, with and without a conflict", async ({ drain, transactions, writes }) => {
    for (const transaction of transactions) {
      for (const write of writes) {
        const afterReading = (table: string) =>
          transaction(async (run) => {
            await run(`SELECT count(*) FROM ${table}`)
            await write()
            await run("UPDATE counter SET n = n + 1")
          })
        await afterReading("counter")
        expect(await drain()).toBe(1)
        expect(await afterReading("log").catch(inspect)).toContain("tx, not db")
        expect(await drain()).toBe(1)
      }
    }
  })

  test("warns once, at the first outside write, without a conflict", async ({ sql }) => {
    const lines: Array<string> = []
    const db = await Drizzle.make().pipe(
      Effect.provideService(SqlClient.SqlClient, sql),
      Effect.provide(Logs.into(lines)),
      Effect.runPromise
    )
    await db.transaction(async (tx) => [await db.all("SELECT 1"), await tx.transaction((inner) => inner.run(insert))])
    await db.run(insert)
    expect(lines).toEqual([])
    for (let count = 0; count < 2; count++) await db.transaction(() => db.run(insert))
    expect(lines).toEqual([expect.stringMatching(/the table log .*tx, not db/)])
  })

  test("keeps the last of the values that retries assign", async ({ contended, drizzle }) => {
    await drizzle.run(insert)
    await contended((n) => drizzle.run(`UPDATE log SET n = ${n % 2}`))
    expect(await drizzle.values("SELECT n FROM log")).toEqual([[1]])
  })

  test("fails without the refund of a catch block, even after reading its table", async ({ drizzle }) => {
    const attempt = track(async (hasConflict: boolean) => {
      await drizzle.all("SELECT n FROM counter")
      await drizzle.run(insert)
      if (!hasConflict) return
      await drizzle.run("UPDATE counter SET n = n - 1")
      throw new Error("conflict")
    })
    expect(await attempt(true).catch(() => attempt(false)).catch(inspect)).toContain("tx, not db")
  })

  test("fails if the write of a catch block would stay beside the retry's", async ({ drizzle }) => {
    const attempt = track(async (hasConflict: boolean) => {
      await drizzle.run(hasConflict ? "UPDATE counter SET n = n - 1" : insert)
      if (hasConflict) throw new Error("conflict")
    })
    expect(await attempt(true).catch(() => attempt(false)).catch(inspect)).toContain("tx, not db")
  })

  test("fails a retry that skips a job which its first attempt marked as done", async ({ contended, drizzle }) => {
    await drizzle.run("INSERT INTO log VALUES ('new')")
    const outcome = contended(async () => {
      const { changes } = await drizzle.run("UPDATE log SET n = 'taken' WHERE rowid = 1 AND n = 'new'")
      if (changes > 0) await drizzle.run("UPDATE log SET n = 'done' WHERE rowid = 1")
    })
    expect(await outcome.catch(inspect)).toContain("tx, not db")
  })

  test("creates a missing row, and writes on after the point of the conflict", async ({ drizzle }) => {
    const attempt = track(async (hasConflict: boolean) => {
      if ((await drizzle.all("SELECT n FROM log")).length === 0) await drizzle.run(insert)
      await drizzle.transaction((tx) => tx.all("SELECT n FROM counter"))
      if (hasConflict) throw new Error("conflict")
      await drizzle.run("UPDATE counter SET n = n + 1")
    })
    await attempt(true).catch(() => attempt(false))
    expect(await drizzle.values("SELECT count(*), counter.n FROM log, counter")).toEqual([[1, 1]])
  })

  test("runs a write again unless a trigger would add a second row", async ({ contended, drizzle }) => {
    await drizzle.run(
      `${insert}; CREATE TABLE mails (n); CREATE TABLE copy (n); CREATE VIRTUAL TABLE search USING fts5(n, content = log);
      INSERT INTO search (search) VALUES ('rebuild');
      CREATE TRIGGER a AFTER INSERT ON log BEGIN INSERT INTO copy VALUES (new.n); END;
      CREATE TRIGGER b AFTER UPDATE ON log BEGIN DELETE FROM copy; INSERT INTO copy VALUES (new.n); END;
      CREATE TRIGGER c AFTER UPDATE ON log BEGIN
        INSERT INTO search (search, rowid, n) VALUES ('delete', old.rowid, old.n);
        INSERT INTO search (rowid, n) VALUES (new.rowid, new.n);
      END`
    )
    const touch = () => contended((n) => drizzle.run(`UPDATE log SET n = ${n}`))
    await touch()
    await drizzle.run("CREATE TRIGGER d AFTER UPDATE ON log BEGIN INSERT INTO mails VALUES (new.n); END")
    expect(await touch().catch(inspect)).toContain("tx, not db")
    expect(await drizzle.values("SELECT n FROM mails")).toEqual([[1]])
  })

  test("runs a write again if a trigger watches only other columns", async ({ contended, drizzle }) => {
    await drizzle.run(
      `CREATE TABLE users (name, email, seen); INSERT INTO users VALUES (0, 0, 0);
      CREATE TRIGGER audit AFTER UPDATE OF name, "Email" ON users BEGIN INSERT INTO log VALUES (new.email); END`
    )
    const assign = (column: string) => contended((n) => drizzle.run(`UPDATE users SET ${column} = ${n}`))
    await assign("seen")
    expect(await assign("`EMAIL`").catch(inspect)).toContain("tx, not db")
    expect(await drizzle.values("SELECT n FROM log")).toEqual([[1]])
  })

  test("does not lose a replayed row to a cascade", async ({ contended, drizzle }) => {
    await drizzle.run("CREATE TABLE carts (id PRIMARY KEY); CREATE TABLE lines (id REFERENCES carts ON DELETE CASCADE)")
    const outcome = contended(async () => {
      await drizzle.batch([drizzle.run("REPLACE INTO carts VALUES (1)")])
      await drizzle.run("INSERT INTO lines VALUES (1)")
    })
    expect(await outcome.catch(inspect)).toContain("tx, not db")
    expect(await drizzle.values("SELECT id FROM lines")).toEqual([[1]])
  })

  test("does not restrict a worker that the callback wakes", async ({ contended, drizzle }) => {
    await contended(async () => {})
    expect(await drizzle.values("SELECT n FROM counter")).toEqual([[3]])
  })

  test("commits an audit record once if other callers cause retries", async ({ contended, drain, drizzle, transactions }) => {
    const audit = () => drizzle.get(`${insert} RETURNING rowid`)
    for (const transaction of transactions) {
      const result = await contended(async () => [await audit(), await audit()], transaction)
      expect([result, await drain()]).toEqual([[3, [{ rowid: 1 }, { rowid: 2 }]], 2])
    }
  })

  test("rejects an insert whose values change in a retry", async ({ contended, drain, drizzle }) => {
    expect(await contended((n) => drizzle.run(`INSERT INTO log VALUES (${n})`)).catch(inspect)).toContain("tx, not db")
    expect(await drain()).toBe(1)
  })

  test("does not repeat an increment", async ({ contended, drizzle }) => {
    await drizzle.run("INSERT INTO log VALUES (0)")
    await contended(() => drizzle.run("UPDATE log SET n = n + 1"))
    const read = async () => (await drizzle.get<{ n: number }>("SELECT n FROM log")).n
    for (const valueOf of [async () => await read() + 1, async (attempt: number) => `n + ${attempt}`]) {
      const outcome = contended(async (attempt) => drizzle.run(`UPDATE log SET n = ${await valueOf(attempt)}`))
      expect(await outcome.catch(inspect)).toContain("tx, not db")
    }
    expect(await read()).toBe(3)
  })

  test("rejects an upsert whose key changes in a retry", async ({ contended, drain, drizzle }) => {
    const upsert = (n: number) => drizzle.run(`INSERT INTO log (rowid) VALUES (${n}) ON CONFLICT DO UPDATE SET n = 1`)
    expect(await contended(upsert).catch(inspect)).toContain("tx, not db")
    expect(await drain()).toBe(1)
  })

  test("fails a retry that leaves out a write that may have undone another", async ({ contended, drizzle }) => {
    await drizzle.run("CREATE TABLE undo (n); CREATE TRIGGER t AFTER INSERT ON undo BEGIN DELETE FROM log; END")
    for (const undo of [
      "UPDATE log SET n = n - 1",
      "DELETE FROM log",
      "INSERT INTO log VALUES (-1)",
      "INSERT INTO undo VALUES (1)"
    ]) {
      const outcome = contended(async (attempt) => {
        await drizzle.run("INSERT INTO log VALUES (1)")
        if (attempt === 1) await drizzle.run(undo)
      })
      expect(await outcome.catch(inspect)).toContain("tx, not db")
    }
  })

  test("does not report a released lock as taken", async ({ contended, drizzle }) => {
    const holders: Array<number> = []
    const outcome = contended(async (attempt) => {
      await drizzle.run("UPDATE log SET n = NOT n")
      holders.push(attempt)
      await drizzle.run("UPDATE log SET n = NOT n")
    })
    expect(await outcome.catch(inspect)).toContain("tx, not db")
    expect(holders).toEqual([1])
  })

  test("accepts a write that only one attempt makes", async ({ contended, drain, drizzle }) => {
    for (const only of [1, 2, 3]) await contended(async (attempt) => attempt === only && await drizzle.run(insert))
    expect(await drain()).toBe(3)
  })

  test("works with the ORMs of another copy of the package", async ({ contended, drain, drizzle, kysely, sql }) => {
    vi.resetModules()
    const OtherDrizzle = await import("@effect-raft/sql/DrizzlePromise")
    const OtherKysely = await import("@effect-raft/sql/Kysely")
    expect(OtherDrizzle.make).not.toBe(Drizzle.make)
    const db = Effect.runSync(Effect.provideService(OtherDrizzle.make(), SqlClient.SqlClient, sql))
    await contended(() => db.run(insert), (body) => db.transaction((tx) => body((text) => tx.all(text))))
    await drizzle.transaction((tx) => OtherDrizzle.runEffect(tx, sql.unsafe(insert)))
    await kysely.transaction().execute((trx) => OtherKysely.runEffect(trx, sql.unsafe(insert)))
    expect(await drain()).toBe(3)
    const { hasLazy } = await import("../../../../src/internal/client/values/lazyProperty.ts")
    expect(await drizzle.transaction(async (tx) => hasLazy(await tx.run(insert)))).toBe(true)
  })

  test("accepts an idempotent write that causes the retry", async ({ drizzle, transactions: [transaction] }) => {
    const ensure = (id: number) => `INSERT OR IGNORE INTO log (rowid, n) VALUES (${id}, 0)`
    const afterReading = (write: () => Promise<unknown>) =>
      transaction(async (run) => [await run("SELECT * FROM log"), await write(), await run("UPDATE counter SET n = 1")])
    await afterReading(() => drizzle.run(ensure(1)))
    await afterReading(() => drizzle.batch([drizzle.run(ensure(2))]))
    await afterReading(() => drizzle.run("UPDATE log SET n = 5"))
    let n = 5
    expect(await afterReading(() => drizzle.run(`UPDATE log SET n = ${++n}`)).catch(inspect)).toContain("tx, not db")
    expect(await drizzle.values("SELECT n FROM log")).toEqual([[6], [6]])
  })

  test("retries after an outside read, beside other writers", async ({ drain, drizzle }) => {
    let attempts = 0
    await Promise.all(Array.from({ length: 8 }, async () => {
      await drizzle.transaction(async (tx) => {
        attempts++
        const { n } = await tx.get<{ n: number }>("SELECT n FROM counter")
        await drizzle.all("SELECT count(*) FROM log")
        await tx.run(`UPDATE counter SET n = ${n + 1}`)
      })
      await drizzle.run(insert)
    }))
    expect([await drizzle.values("SELECT n FROM counter"), await drain()]).toEqual([[[8]], 8])
    expect(attempts).toBeGreaterThan(8)
  })
})
