/** The SQL workloads: inserts, transfers that read one row and update two, orders, and queries. */
import * as Sql from "@effect-raft/sql"
import { Effect } from "effect"
import { SqlClient, type SqlError } from "effect/sql"
import * as BurstRunner from "./BurstRunner.ts"
import { accounts, randomAccount } from "./sqlSchema.ts"

/** Creates the tables, and signals readiness. */
export const prepare = Effect.fnUntraced(function*(statements: ReadonlyArray<string>) {
  const sql = yield* SqlClient.SqlClient
  for (const statement of statements) yield* sql.unsafe(statement)
  yield* BurstRunner.signalReady
})

const insert = (sql: SqlClient.SqlClient) =>
  sql`INSERT INTO items (name, amount) VALUES ('an item', ${randomAccount()})`

const transfer = (sql: SqlClient.SqlClient) =>
  sql.withTransaction(Effect.gen(function*() {
    const [from, to] = [randomAccount(), randomAccount()]
    // Without the lock, READ COMMITTED loses updates.
    const lock = sql.literal(sql.onDialectOrElse({ pg: () => " FOR UPDATE", orElse: () => "" }))
    const [row] = yield* sql<{ balance: number }>`SELECT balance FROM accounts WHERE id = ${from}${lock}`
    yield* sql`UPDATE accounts SET balance = ${(row?.balance ?? 0) - 1} WHERE id = ${from}`
    yield* sql`UPDATE accounts SET balance = balance + 1, credits = credits + 1 WHERE id = ${to}`
  }))

const point = (sql: SqlClient.SqlClient) =>
  Effect.suspend(() => sql`SELECT id, balance FROM accounts WHERE id = ${randomAccount()}`)

const range = (sql: SqlClient.SqlClient) =>
  Effect.suspend(() =>
    sql`SELECT id, balance FROM accounts WHERE id >= ${randomAccount() % (accounts - 100)} ORDER BY id LIMIT 100`
  )

/** What a form and its redirect do. It needs the wide tables. */
const updateThenQuery = (sql: SqlClient.SqlClient) =>
  Effect.gen(function*() {
    const id = randomAccount()
    yield* sql`UPDATE wide0 SET edits = edits + 1 WHERE id = ${id}`
    yield* sql`SELECT * FROM wide0 WHERE id = ${id}`
  })

/** Nine point queries for each update of one row. */
const mix = (sql: SqlClient.SqlClient) =>
  Effect.suspend(() =>
    Math.random() < 0.9 ? point(sql) : sql`UPDATE accounts SET balance = balance + 1 WHERE id = ${randomAccount()}`
  )

/** Of ten calls, eight are point queries, one is an insert and one a transfer. */
const application = (sql: SqlClient.SqlClient) => {
  let calls = 0
  return Effect.suspend((): Effect.Effect<unknown, SqlError.SqlError> => {
    const turn = calls++ % 10
    return turn === 0 ? insert(sql) : turn === 5 ? transfer(sql) : point(sql)
  })
}

/**
 * PostgreSQL aborts one of two deadlocked transactions. It is retried, as effect-raft retries a serialization conflict.
 */
const isDeadlock = ({ reason }: SqlError.SqlError): boolean => reason._tag === "DeadlockError"

export const serve = Effect.fnUntraced(
  function*<E>(orders: Effect.Effect<void, E>, others: Readonly<Record<string, Effect.Effect<unknown, E>>> = {}) {
    const sql = yield* SqlClient.SqlClient
    const count = (query: string) => Effect.map(sql.unsafe(query).values, ([row]) => Number(row?.[0]))
    yield* BurstRunner.serve<E | SqlError.SqlError, never>({
      ...others,
      orders,
      inserts: Effect.suspend(() => insert(sql)),
      transfers: Effect.retry(transfer(sql), { while: isDeadlock }),
      "update-then-query": updateThenQuery(sql),
      "point-queries": point(sql),
      "lease-point-queries": Effect.provideService(point(sql), Sql.Consistency, { consistency: "lease" }),
      "stale-point-queries": Effect.provideService(point(sql), Sql.Consistency, { consistency: "stale" }),
      "100-row-queries": range(sql),
      "80%-queries": application(sql),
      "90%-reads": mix(sql)
    }, count)
  }
)
