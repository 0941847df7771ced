/** Runs ORM transactions whose callbacks write outside the transaction. A copy of this file runs on each release. */
import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import * as Drizzle from "@effect-raft/sql/DrizzlePromise"
import * as Kysely from "@effect-raft/sql/Kysely"
import { Effect, Layer, ManagedRuntime, References, Scope } from "effect"
import { SqlClient } from "effect/sql"
import { CompiledQuery } from "kysely"
import { AsyncResource } from "node:async_hooks"
import { DatabaseSync } from "node:sqlite"
import { inspect } from "node:util"

/** The statements that an attempt, counted from 1, runs outside its transaction. */
export type Callback = (attempt: number) => ReadonlyArray<string>

export const paths = ["Drizzle", "Kysely", "SqlClient", "a batch", "another transaction"] as const

type Run = (sql: string) => PromiseLike<unknown>

const schema = `CREATE TABLE counter (n); INSERT INTO counter VALUES (0);
  CREATE TABLE items (id INTEGER PRIMARY KEY, n, name UNIQUE); CREATE TABLE audit (event); CREATE TABLE tags (name)`

const reset = `DELETE FROM items; DELETE FROM audit; DELETE FROM tags;
  INSERT INTO items VALUES (1, 0, 'a'), (2, 0, 'b'), (3, 1, 'c')`

const contents = `SELECT * FROM items UNION ALL SELECT 'audit', event, 0 FROM audit
  UNION ALL SELECT 'tags', name, 0 FROM tags ORDER BY 1, 2`

export const attempts = 3

/** The data that plain SQLite has after these statements. */
export const dataAfter = (statements: ReadonlyArray<string>): string => {
  const db = new DatabaseSync(":memory:")
  db.exec([schema, reset, ...statements].join(";"))
  const rows = db.prepare(contents).all()
  db.close()
  return JSON.stringify(rows)
}

export const start = async () => {
  const quiet = Layer.succeed(References.MinimumLogLevel, "Error")
  const runtime = ManagedRuntime.make(Layer.provideMerge(RaftNode.layerMemory([Sql.service()]), quiet))
  const db = await runtime.runPromise(Drizzle.make())
  const kysely = await runtime.runPromise(Scope.provide(Kysely.make(), runtime.scope))
  // On a busy machine, the database may take longer to open than a write waits.
  const create = SqlClient.SqlClient.use((client) => client.unsafe(schema))
  await runtime.runPromise(
    Effect.retry(create, { times: 10, while: ({ reason }) => reason._tag === "LockTimeoutError" })
  )
  const rival = AsyncResource.bind(async () => await db.run("UPDATE counter SET n = n + 1"))
  const outside: Record<typeof paths[number], Run> = {
    Drizzle: (sql) => db.run(sql),
    // Pass the numbers as parameters, as a query builder does.
    Kysely: (sql) => kysely.executeQuery(CompiledQuery.raw(sql.replace(/\d+/g, "?"), sql.match(/\d+/g)?.map(BigInt))),
    SqlClient: (sql) => runtime.runPromise(SqlClient.SqlClient.use((client) => client.unsafe(sql))),
    "a batch": (sql) => db.batch([db.run(sql)]),
    "another transaction": (sql) => db.transaction(async (tx) => await tx.run(sql))
  }
  /** Returns the data after the commit, or "fails". */
  const run = async (path: typeof paths[number], callback: Callback): Promise<string> => {
    await db.run(reset)
    let attempt = 0
    const body = async (inside: Run) => {
      await inside("SELECT n FROM counter")
      for (const sql of callback(++attempt)) await outside[path](sql)
      if (attempt < attempts) await rival()
      await inside("UPDATE counter SET n = n + 1")
    }
    try {
      if (path !== "Kysely") await db.transaction((tx) => body((sql) => tx.all(sql)))
      else await kysely.transaction().execute((tx) => body((sql) => tx.executeQuery(CompiledQuery.raw(sql))))
    } catch (error) {
      // A second transaction meets the earlier row before its commit is checked.
      if (/tx, not db|UNIQUE constraint/.test(inspect(error))) return "fails"
      throw error
    }
    return JSON.stringify(await db.all(contents))
  }
  return { run, stop: () => runtime.dispose() }
}
