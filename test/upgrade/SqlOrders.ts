/** Drizzle transactions that use a generated key. Tests also run a copy of this file against a released version. */
import * as Drizzle from "@effect-raft/sql/Drizzle"
import { makeWithDefaults } from "drizzle-orm/effect-sqlite-node"
import { integer, sqliteTable, text } from "drizzle-orm/sqlite-core"
import { Effect } from "effect"
import { SqlClient } from "effect/sql"

export const schema = [
  "CREATE TABLE orders (id INTEGER PRIMARY KEY, tag TEXT)",
  "CREATE TABLE lines (parent INTEGER REFERENCES orders, tag TEXT)"
]

const orders = sqliteTable("orders", { id: integer().primaryKey(), tag: text() })
const lines = sqliteTable("lines", { parent: integer(), tag: text() })

/** Places an order for each tag, eight at a time, and returns each key with its tag. */
export const place = (sql: SqlClient.SqlClient, tags: ReadonlyArray<string>) =>
  Effect.flatMap(
    makeWithDefaults(),
    (db) =>
      Effect.forEach(tags, (tag) =>
        db.transaction(Effect.fnUntraced(function*(tx) {
          const [order] = yield* tx.insert(orders).values({ tag }).returning()
          yield* tx.insert(lines).values({ parent: order?.id, tag })
          return [Number(order?.id), tag] as const
        })), { concurrency: 8 })
  ).pipe(
    Effect.provide(Drizzle.layer, { local: true }),
    Effect.provideService(SqlClient.SqlClient, sql)
  )
