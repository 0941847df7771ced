/**
 * Merges a long series of offers in a transaction into few statements. A merged offer returns before it has run, and
 * its failure would abort the transaction. Offers are therefore merged only if the database cannot reject one of them:
 * the same statement has just succeeded, the table has no rule of the application's, and the transaction has room.
 */
import * as Effect from "effect/Effect"
import { type SqlClient, type SqlError, Statement } from "effect/sql"
import { transactionOf } from "../connection/connection.ts"
import type { JobTable, NewJob } from "./jobTable.ts"
import * as QueueSchema from "./queueSchema.ts"

/** This many offers run singly, because a shorter series would not pay for the query of the schema. */
const minSeries = 8

/** Successful offers to one queue, with no other statement between them. */
interface Series {
  readonly queue: string
  /** The offers' depth of nesting. The series' first offers have told the transaction of a write at that depth. */
  readonly depth: number
  readonly length: number
  /** The transaction's `issued` after the last offer. */
  readonly issued: number
  readonly mayMerge: boolean
}

/** SQLite decodes a lone surrogate or a NUL in JSON differently than in a parameter. */
const survivesJson = ({ id, queue }: NewJob): boolean => !/[\p{Cc}\p{Cs}]/u.test(`${id} ${queue}`)

/** Returns the function that offers a job in a transaction. `alone` writes the job with a statement of its own. */
export const make = (sql: SqlClient.SqlClient, table: JobTable) => {
  const text = table.insertionOfJson()
  const isUnmodified = QueueSchema.isUnmodified(sql, table.name)
  // A nested transaction has its own key, so that no series continues after a rollback.
  const latest = new WeakMap<SqlClient.TransactionConnection.Service, Series>()
  return <E>(key: SqlClient.TransactionConnection.Service, job: NewJob, alone: Effect.Effect<void, E>) =>
    Effect.withFiber<void, E | SqlError.SqlError>((fiber) => {
      const transaction = transactionOf(key[0])
      if (transaction === undefined || fiber.getRef(Statement.CurrentTransformer) !== undefined) return alone
      const { issued } = transaction
      const { element, id, queue } = job
      const depth = transaction.depthOf(fiber.context)
      const last = latest.get(key)
      const { length = 0, mayMerge = false } = last?.issued === issued && last.queue === queue && last.depth === depth
        ? last
        : {}
      if (mayMerge && survivesJson(job) && transaction.tryMerge(text, JSON.stringify([id, queue, element]))) {
        return Effect.void
      }
      const extend = (statements: number, mayMerge: boolean) =>
        Effect.map(
          alone,
          () => void latest.set(key, { queue, depth, length: length + 1, issued: issued + statements, mayMerge })
        )
      return length + 1 === minSeries
        ? Effect.flatMap(isUnmodified, (isSafe) => extend(2, isSafe))
        : extend(1, mayMerge)
    })
}
