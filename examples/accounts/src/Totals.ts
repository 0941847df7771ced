/** A singleton: one node at a time records the day's total of all balances. If it fails, another node takes over. */
import { Effect, Layer, Schedule, Schema } from "effect"
import { Locks } from "effect-raft"
import { SqlClient } from "effect/sql"

const lock = "totals"

/** A later holder of the lock has already written. */
export class Fenced extends Schema.TaggedError<Fenced>()("Fenced", {}) {}

/** Records the total. A node can lose the lock without noticing, so the transaction checks the fencing token first. */
export const record = Effect.fnUntraced(function*(token: number) {
  const sql = yield* SqlClient.SqlClient
  yield* sql.withTransaction(Effect.gen(function*() {
    const accepted = yield* sql`INSERT INTO fences (lock, token) VALUES (${lock}, ${token})
      ON CONFLICT (lock) DO UPDATE SET token = excluded.token WHERE token <= excluded.token RETURNING token`
    if (accepted.length === 0) return yield* new Fenced()
    yield* sql`REPLACE INTO daily_totals (day, balance) SELECT date('now'), total(balance) FROM accounts`
  }))
})

const recordEachMinute = (token: number) =>
  record(token).pipe(
    Effect.andThen(Effect.log("recorded the daily total")),
    Effect.ignore({ log: "Warn" }),
    Effect.repeat(Schedule.spaced("1 minute"))
  )

export const layer = Layer.effectDiscard(Effect.forkScoped(Locks.singleton(lock, recordEachMinute)))
