/** The order workload through Drizzle, which has separate table and query builders for each dialect. */
import { eq, inArray, sql } from "drizzle-orm"
import * as PgDriver from "drizzle-orm/effect-postgres"
import * as SqliteDriver from "drizzle-orm/effect-sqlite-node"
import * as Pg from "drizzle-orm/pg-core"
import * as Sqlite from "drizzle-orm/sqlite-core"
import { Effect } from "effect"
import * as SqlSchema from "./sqlSchema.ts"

const half = SqlSchema.products / 2

/** An account and two different products. */
const randomCart = () => ({
  account: SqlSchema.randomAccount(),
  chosen: [SqlSchema.randomBelow(half), half + SqlSchema.randomBelow(half)]
})

const totalOf = (rows: ReadonlyArray<{ readonly price: number }>) => rows.reduce((sum, { price }) => sum + price, 0)

export const sqlite = Effect.map(SqliteDriver.makeWithDefaults(), (db) => {
  const { integer, sqliteTable: table } = Sqlite
  const accounts = table("accounts", { id: integer(), balance: integer() })
  const products = table("products", { id: integer(), price: integer().notNull(), sold: integer() })
  const orders = table("orders", { id: integer().primaryKey(), account: integer(), total: integer() })
  const lines = table("lines", { id: integer().primaryKey(), parent: integer(), product: integer() })
  return Effect.flatMap(
    Effect.sync(randomCart),
    ({ account, chosen }) =>
      db.transaction(Effect.fnUntraced(function*(tx) {
        yield* tx.select().from(accounts).where(eq(accounts.id, account))
        const prices = yield* tx.select({ price: products.price }).from(products).where(inArray(products.id, chosen))
        const [order] = yield* tx.insert(orders).values({ account, total: totalOf(prices) }).returning()
        yield* tx.insert(lines).values(chosen.map((product) => ({ parent: order?.id, product })))
        yield* tx.update(products).set({ sold: sql`sold + 1` }).where(inArray(products.id, chosen))
      }))
  )
})

export const postgres = Effect.map(PgDriver.makeWithDefaults(), (db) => {
  const { integer, pgTable: table, serial } = Pg
  const accounts = table("accounts", { id: integer(), balance: integer() })
  const products = table("products", { id: integer(), price: integer().notNull(), sold: integer() })
  const orders = table("orders", { id: serial().primaryKey(), account: integer(), total: integer() })
  const lines = table("lines", { id: serial().primaryKey(), parent: integer(), product: integer() })
  return Effect.flatMap(
    Effect.sync(randomCart),
    ({ account, chosen }) =>
      db.transaction(Effect.fnUntraced(function*(tx) {
        yield* tx.select().from(accounts).where(eq(accounts.id, account))
        const prices = yield* tx.select({ price: products.price }).from(products).where(inArray(products.id, chosen))
        const [order] = yield* tx.insert(orders).values({ account, total: totalOf(prices) }).returning()
        yield* tx.insert(lines).values(chosen.map((product) => ({ parent: order?.id, product })))
        yield* tx.update(products).set({ sold: sql`sold + 1` }).where(inArray(products.id, chosen))
      }))
  )
})
