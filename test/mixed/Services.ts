/** The services of a mixed cluster, and the work that both its members and its remote clients can do. */
import { Effect, Schema } from "effect"
import { Locks, Replicated } from "effect-raft"
import { SqlClient } from "effect/sql"
import { AuditLog } from "../../examples/audit/src/AuditLog.ts"

export class Counter extends Replicated.Service<Counter>()("test/Counter", {
  state: Schema.Int,
  commands: { Add: Replicated.command({ success: Schema.Int }) },
  queries: { Total: Replicated.query({ success: Schema.Int }) }
}) {
  static readonly layer = Counter.toLayer(0, { Add: (total) => [total + 1, total + 1], Total: (total) => total })
}

export const withSql = <A, E, R>(use: (sql: SqlClient.SqlClient) => Effect.Effect<A, E, R>) =>
  Effect.flatMap(SqlClient.SqlClient, use)

/** Each adds 1 to the field of `state` with its name. */
export const writes = {
  inserts: withSql((sql) => sql`INSERT INTO events VALUES (1)`),
  transactions: withSql((sql) =>
    sql.withTransaction(Effect.flatMap(
      sql<{ n: number }>`SELECT n FROM counter`,
      ([row]) => sql`UPDATE counter SET n = ${row!.n + 1}`
    ))
  ),
  adds: Counter.use((counter) => counter.Add()),
  records: AuditLog.use((log) => log.append("record"))
}

const valueOf = (text: string) => withSql((sql) => Effect.map(sql.unsafe(text).values, ([row]) => Number(row?.[0])))

export const state = Effect.all({
  inserts: valueOf("SELECT count(*) FROM events"),
  transactions: valueOf("SELECT n FROM counter"),
  adds: Counter.use((counter) => counter.Total()),
  records: AuditLog.use((log) => log.count("record")),
  token: Locks.Locks.use((locks) => locks.Token({ name: "kept" }))
})

/** Uses every service but the database, under a lock. */
export const withoutSql = Locks.withLock("work", () => Effect.all([writes.adds, writes.records]))
