/**
 * The lock of a Kysely migrator that runs without a transaction. Its holder keeps changing the row of Kysely's lock
 * table, and another migrator takes over once the row stops changing. Polls are writes and are counted, not timed, so
 * an outage or a reservation that delays the holder delays the takeover too.
 */
import { drawTicket } from "effect-raft/integration/Turns"
import * as Effect from "effect/Effect"
import { SqlClient } from "effect/sql"
import * as Errors from "../errors/errors.ts"

/** In milliseconds. */
const pollInterval = 250
const renewInterval = 1000

const pollsToTakeOver = 120

/** Holds the lock until the scope closes. `table` is quoted. The result's `check` fails once the lock is lost. */
export const acquire = Effect.fnUntraced(function*(table: string, row: string) {
  const sql = yield* SqlClient.SqlClient
  const owner = `by ${yield* drawTicket}:`
  const isOwn = sql`instr(is_locked, ${owner}) = 1`
  const setIf = (condition: typeof isOwn, value: string | number) =>
    sql`UPDATE ${sql.literal(table)} SET is_locked = iif(${condition}, ${value}, is_locked)
      WHERE id = ${row} RETURNING is_locked`.values.pipe(Effect.map((rows) => String(rows[0]?.[0] ?? value)))
  yield* Effect.addFinalizer(() => Effect.ignore(setIf(isOwn, 0)))
  for (let last = "", polls = 0;; yield* Effect.sleep(pollInterval)) {
    const value = yield* setIf(sql`is_locked IN (0, ${polls < pollsToTakeOver ? 0 : last})`, owner)
    if (value === owner) break
    polls = value === last ? polls + 1 : 0
    last = value
  }
  let renewals = 0
  let isHeld = true
  yield* Effect.suspend(() => setIf(isOwn, `${owner}${++renewals}`)).pipe(
    Effect.map((value) => isHeld = value.startsWith(owner)),
    Effect.ignore,
    Effect.delay(renewInterval),
    Effect.forever,
    Effect.forkScoped
  )
  const lost = "another migrator took over the migration lock while this one was unresponsive"
  return { check: Effect.suspend(() => isHeld ? Effect.void : Errors.invalid(lost)) }
})
