/**
 * The slow-statement log. It is rate-limited, and holds only redacted SQL. The node's own fiber writes it, so that the
 * lines carry no caller's log annotations.
 */
import * as Polling from "effect-raft/shared/Polling"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"

/**
 * The kind of a slow statement.
 *
 * - `read`: a query outside a transaction, or in a read-only one
 * - `write`: a write outside a transaction, or a commit
 * - `transaction`: a statement in a transaction
 * - `stream`: a streamed query, including the time that its consumer takes
 */
export type Kind = "read" | "write" | "transaction" | "stream"

export type SlowStatement = {
  /** When the statement ended, as Unix time in milliseconds. */
  readonly at: number
  readonly millis: number
  readonly kind: Kind
  readonly source: string
  /** How the statement ended. It never contains an error message, which may quote values. */
  readonly outcome: "ok" | "conflict" | "timeout" | "error" | "interrupted"
  readonly sql: string
}

/** At most `maxLines` statements are logged per `period` milliseconds. */
export const maxLines = 20
export const period = 60_000

/** The number of slow statements that the node's status lists. It is small because the status has a size limit. */
const maxRecent = 5

const log = (message: string, { kind, millis, outcome, source, sql }: SlowStatement) =>
  Effect.annotateLogs(Effect.logWarning(message), { sql, millis, kind, outcome, source })

export class SlowLog {
  readonly #hasPending = Latch.makeUnsafe()
  readonly #pending: Array<SlowStatement> = []
  #lines = 0
  /** The number of statements that the rate limit has suppressed in this period, and the slowest of them. */
  #suppressed: { count: number; millis: number; describe: () => SlowStatement } | undefined
  /** The statements that were logged last, newest first. */
  recent: ReadonlyArray<SlowStatement> = []

  /** `describe` is called only if the statement is logged, because redaction takes time. */
  add(millis: number, describe: () => SlowStatement): void {
    if (this.#lines < maxLines) {
      this.#lines++
      this.#pending.push(this.#remember(describe()))
      this.#hasPending.openUnsafe()
      return
    }
    const suppressed = this.#suppressed ??= { count: 0, millis, describe }
    this.#suppressed = {
      ...(millis > suppressed.millis ? { millis, describe } : suppressed),
      count: suppressed.count + 1
    }
  }

  #remember(statement: SlowStatement): SlowStatement {
    this.recent = [statement, ...this.recent.slice(0, maxRecent - 1)]
    return statement
  }

  readonly #flush = Effect.suspend(() => {
    this.#hasPending.closeUnsafe()
    return Effect.forEach(this.#pending.splice(0), (each) => log("slow SQL statement", each), { discard: true })
  })

  readonly #endPeriod = Effect.suspend(() => {
    const suppressed = this.#suppressed
    this.#suppressed = undefined
    this.#lines = 0
    return suppressed === undefined ? Effect.void : log(
      `slowest of ${suppressed.count} more slow SQL statements in the last minute`,
      this.#remember(suppressed.describe())
    )
  })

  readonly run: Effect.Effect<never> = Effect.raceFirst(
    Effect.forever(Effect.andThen(this.#hasPending.await, this.#flush)),
    Polling.every(period, this.#endPeriod)
  )
}
