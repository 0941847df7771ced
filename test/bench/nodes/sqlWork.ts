/** What callers do with a SQL database: inserts, and transactions that read a row and change two. */
import { Array as Arr, Effect } from "effect"
import { SqlClient, type SqlError } from "effect/sql"
import * as Orders from "./Orders.ts"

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

export const draw = (): number => Math.floor(Math.random() * accounts)

const insert = (sql: SqlClient.SqlClient) => sql`INSERT INTO items (name, amount) VALUES ('an item', ${draw()})`

const transfer = (sql: SqlClient.SqlClient) =>
  sql.withTransaction(Effect.gen(function*() {
    const [from, to] = [draw(), draw()]
    const [row] = yield* sql<{ balance: number }>`SELECT balance FROM accounts WHERE id = ${from}`
    yield* sql`UPDATE accounts SET balance = ${(row?.balance ?? 0) - 1} WHERE id = ${from}`
    yield* sql`UPDATE accounts SET balance = balance + 1 WHERE id = ${to}`
  }))

/**
 * PostgreSQL ends one of two transactions that wait for each other's rows. It runs again, as one of ours does that has
 * lost.
 */
const isDeadlock = ({ reason }: SqlError.SqlError): boolean => reason._tag === "DeadlockError"

export const serve = Effect.gen(function*() {
  const sql = yield* SqlClient.SqlClient
  yield* prepare
  yield* Orders.sayReady
  yield* Orders.serve({
    inserts: Effect.suspend(() => insert(sql)),
    transactions: Effect.retry(transfer(sql), { while: isDeadlock })
  })
})
