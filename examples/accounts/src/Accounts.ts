/**
 * Accounts and transfers in SQL.
 *
 * This module uses only Effect's own modules, so it runs on any database that has a `SqlClient`.
 */
import { Effect, Schema, Stream } from "effect"
import { Model } from "effect/schema"
import { SqlClient, SqlModel } from "effect/sql"
import * as Receipts from "./Receipts.ts"

export class Account extends Model.Class<Account>("Account")({
  /** Assigned by SQLite. */
  id: Model.Field({ select: Schema.Int, update: Schema.Int, json: Schema.Int }),
  owner: Schema.String.check(Schema.isBetweenLength(1, 100)),
  balance: Schema.Int.check(Schema.isGreaterThanOrEqualTo(0))
}) {}

export const Transfer = Schema.Struct({
  from: Schema.Int,
  to: Schema.Int,
  amount: Schema.Int.check(Schema.isGreaterThan(0))
})
export type Transfer = typeof Transfer.Type

export class NoAccount extends Schema.TaggedError<NoAccount>()("NoAccount", {}, { httpApiStatus: 404 }) {}

export class NotEnough
  extends Schema.TaggedError<NotEnough>()("NotEnough", { balance: Schema.Int }, { httpApiStatus: 409 })
{}

const repository = SqlModel.makeRepository(Account, { tableName: "accounts", spanPrefix: "accounts", idColumn: "id" })

export const open = (account: typeof Account.insert.Type) => Effect.flatMap(repository, ({ insert }) => insert(account))

export const find = (id: number) =>
  Effect.flatMap(repository, ({ findById }) => findById(id)).pipe(
    Effect.catchTag("NoSuchElementError", () => new NoAccount())
  )

/** Streams an account, then its new state whenever any node changes it. A slow consumer skips to the latest state. */
export const watch = (id: number) =>
  Stream.unwrap(Effect.map(SqlClient.SqlClient, (sql) => sql.reactive(["accounts"], find(id)))).pipe(
    Stream.buffer({ capacity: 1, strategy: "sliding" }),
    Stream.changes
  )

/**
 * Transfers money and returns the source account. `id` is an idempotency key: if a client retries after a lost
 * response, the transfer is applied once.
 *
 * The transaction may be retried or rolled back, so it must have no side effects other than SQL. The job queue is a
 * table, so the receipt's job commits with the transfer.
 */
export const transfer = Effect.fnUntraced(function*(id: string, { amount, from, to }: Transfer) {
  const sql = yield* SqlClient.SqlClient
  return yield* sql.withTransaction(Effect.gen(function*() {
    const account = yield* find(from)
    const [existing] = yield* sql`SELECT 1 FROM transfers WHERE id = ${id}`
    if (existing !== undefined) return account
    yield* find(to)
    if (account.balance < amount) return yield* new NotEnough({ balance: account.balance })
    yield* sql`INSERT INTO transfers ${sql.insert({ id, sender: from, receiver: to, amount })}`
    yield* sql`UPDATE accounts SET balance = balance - ${amount} WHERE id = ${from}`
    yield* sql`UPDATE accounts SET balance = balance + ${amount} WHERE id = ${to}`
    yield* Receipts.enqueue(id)
    return yield* find(from)
  }))
})
