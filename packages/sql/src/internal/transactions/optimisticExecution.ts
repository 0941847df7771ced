/** Tries transactions on the database of this node. */
import { Busy } from "effect-raft/RaftError"
import * as Effect from "effect/Effect"
import type { Transaction } from "../client/backend.ts"
import { tooLarge } from "../client/errors.ts"
import type { Database } from "../database/database.ts"
import { type Conversation, Lost } from "../database/openTransaction.ts"
import type { Outcome, Request } from "../protocol/statement.ts"
import type { Call } from "../workers/calls.ts"
import { GroupCommit } from "./groupCommit.ts"

/** How many bytes a statement has in the log at least. */
export const sizeOf = ({ params, sql }: Request): number =>
  params.reduce<number>(
    (sum, value) => sum + (typeof value === "string" || value instanceof Uint8Array ? value.length : 1),
    sql.length
  )

const lost = (question: string) => Effect.fail(new Lost(question))

/** What SQLite cannot go on with on this machine has not happened, for instance because the disk is full. */
export const orBusy = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E | Busy, R> =>
  Effect.catchDefect(effect, (defect) => Effect.fail(new Busy({ retryAfter: 1000, reason: String(defect) })))

export class OptimisticExecution {
  readonly gathering = new GroupCommit()
  readonly #call: Call<Database>
  readonly #mostBytes: number
  /** The numbers under which the database knows transactions. */
  readonly #numbers = new Map<Transaction, number>()
  #newest = 0
  /** Transactions that have come to their end since the last message to the database. */
  #over: Array<number> = []

  /** A transaction has at most `mostBytes`. */
  constructor(call: Call<Database>, mostBytes: number) {
    this.#call = call
    this.#mostBytes = mostBytes
  }

  /** Runs the next statement. The database goes on with it also if the caller does not wait, so the caller waits. */
  next(transaction: Transaction, request: Request): Effect.Effect<Outcome, Lost | Busy> {
    return Effect.uninterruptible(Effect.suspend(() => {
      transaction.size += sizeOf(request)
      if (transaction.size > this.#mostBytes) {
        return Effect.succeed(tooLarge(`a transaction has at most ${this.#mostBytes} bytes in all its statements`))
      }
      const over = this.#over
      this.#over = []
      const tried = this.#call("next", ...this.#meet(transaction), request, over)
      return Effect.flatMap(orBusy(this.gathering.during(tried)), (tried) => {
        if ("lost" in tried) return lost(tried.lost)
        transaction.steps.push({ ...request, saw: tried.saw })
        transaction.base = tried.base
        transaction.isFinal = tried.isFinal
        if (tried.isOver) transaction.end = "rolled back"
        return Effect.succeed(tried.outcome)
      })
    }))
  }

  /** Fails if the program would see something else by now. */
  check(transaction: Transaction): Effect.Effect<void, Lost | Busy> {
    return Effect.suspend(() => {
      const found = orBusy(this.#call("check", ...this.#meet(transaction)))
      return Effect.flatMap(found, (found) => found === undefined ? Effect.void : lost(found.lost))
    })
  }

  /** The database hears of it with the next statement of another one. A message of its own would only cost time. */
  forget(transaction: Transaction): Effect.Effect<void> {
    return Effect.sync(() => {
      const number = this.#numbers.get(transaction)
      if (number !== undefined) this.#over.push(number)
      this.#numbers.delete(transaction)
    })
  }

  /** The number of a transaction, and what was said in it if the database does not know it yet. */
  #meet(transaction: Transaction): readonly [number: number, known: Conversation | undefined] {
    const known = this.#numbers.get(transaction)
    if (known !== undefined) return [known, undefined]
    this.#numbers.set(transaction, ++this.#newest)
    const { base, ignoresForeignKeys, steps } = transaction
    return [this.#newest, { base, ignoresForeignKeys, steps: [...steps] }]
  }
}
