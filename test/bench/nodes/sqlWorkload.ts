/** The SQL workloads: inserts, transactions that read one row and update two, and queries. */
import * as Sql from "@effect-raft/sql"
import { Array as Arr, Effect } from "effect"
import { SqlClient, type SqlError } from "effect/sql"
import * as BurstRunner from "./BurstRunner.ts"

const accounts = 1000

const prepare = Effect.gen(function*() {
  const sql = yield* SqlClient.SqlClient
  const id = sql.onDialectOrElse({
    pg: () => sql.literal("BIGSERIAL PRIMARY KEY"),
    orElse: () => sql.literal("INTEGER PRIMARY KEY")
  })
  yield* sql`CREATE TABLE items (id ${id}, name TEXT, amount INTEGER)`
  yield* sql`CREATE TABLE accounts (id INTEGER PRIMARY KEY, balance INTEGER)`
  yield* sql`INSERT INTO accounts ${sql.insert(Arr.makeBy(accounts, (id) => ({ id, balance: 100 })))}`
})

export const randomAccount = (): number => Math.floor(Math.random() * accounts)

const insert = (sql: SqlClient.SqlClient) =>
  sql`INSERT INTO items (name, amount) VALUES ('an item', ${randomAccount()})`

const transfer = (sql: SqlClient.SqlClient) =>
  sql.withTransaction(Effect.gen(function*() {
    const [from, to] = [randomAccount(), randomAccount()]
    const [row] = yield* sql<{ balance: number }>`SELECT balance FROM accounts WHERE id = ${from}`
    yield* sql`UPDATE accounts SET balance = ${(row?.balance ?? 0) - 1} WHERE id = ${from}`
    yield* sql`UPDATE accounts SET balance = balance + 1 WHERE id = ${to}`
  }))

const point = (sql: SqlClient.SqlClient) =>
  Effect.suspend(() => sql`SELECT id, balance FROM accounts WHERE id = ${randomAccount()}`)

const range = (sql: SqlClient.SqlClient) =>
  Effect.suspend(() =>
    sql`SELECT id, balance FROM accounts WHERE id >= ${randomAccount() % (accounts - 100)} ORDER BY id LIMIT 100`
  )

/** Nine point queries for each update of one row. */
const mix = (sql: SqlClient.SqlClient) =>
  Effect.suspend(() =>
    Math.random() < 0.9 ? point(sql) : sql`UPDATE accounts SET balance = balance + 1 WHERE id = ${randomAccount()}`
  )

/**
 * PostgreSQL aborts one of two deadlocked transactions. It is retried, as effect-raft retries a serialization conflict.
 */
const isDeadlock = ({ reason }: SqlError.SqlError): boolean => reason._tag === "DeadlockError"

export const serve = Effect.gen(function*() {
  const sql = yield* SqlClient.SqlClient
  yield* prepare
  yield* BurstRunner.signalReady
  yield* BurstRunner.serve({
    inserts: Effect.suspend(() => insert(sql)),
    transactions: Effect.retry(transfer(sql), { while: isDeadlock }),
    "point-queries": point(sql),
    "lease-point-queries": Effect.provideService(point(sql), Sql.Consistency, { consistency: "lease" }),
    "stale-point-queries": Effect.provideService(point(sql), Sql.Consistency, { consistency: "stale" }),
    "100-row-queries": range(sql),
    "90%-reads": mix(sql)
  })
})
