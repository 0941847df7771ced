/**
 * Validates `lastInsertRowid` only if the transaction reads it. ORMs request it for every write, and any concurrent
 * insert changes it. An ID that is first read after the commit comes from the commit's reply, so it is exact too.
 *
 * The client only asks for this. The member decides, by returning a lazy digest: see
 * `statements/protocol/resultDigest.ts`.
 */
import type { Transaction } from "../../statements/backend.ts"
import { kindOf, memoize } from "../../statements/parsing/statementKind.ts"
import { digest, isLazy } from "../../statements/protocol/resultDigest.ts"
import type { Request, ResultSet, Step, Written } from "../../statements/protocol/statement.ts"
import { makePlain, withLazy } from "./lazyProperty.ts"

/** Bounds the commit's reply, which the commit table must be able to store. Later writes are validated in full. */
const maxWrites = 1000

/** Optimization: if a statement's ID was read last time, validate it from the start, which saves a replay. */
const usageOf = memoize(() => ({ wasRead: false }))

interface Write {
  readonly offset: number
  step: Step
  written: Written
  isRead: boolean
}

export class LazyRowIds {
  readonly #transaction: Transaction
  readonly #writes: Array<Write> = []
  readonly #results: Array<Written> = []
  /** The writes whose ID was read, but is not in their digest yet. */
  readonly #due = new Set<Write>()
  /** Each `validateReads` costs a replay, so the writes after the first one are not lazy. */
  #hasReplayed = false

  constructor(transaction: Transaction) {
    this.#transaction = transaction
  }

  get hasNewReads(): boolean {
    return this.#due.size > 0
  }

  /** A transaction that cannot be retried needs the final ID immediately, because a getter cannot wait for it. */
  get #isOff(): boolean {
    return this.#writes.length >= maxWrites || this.#transaction.contention?.startsReserved === true
  }

  requestOf(request: Request): Request {
    if (request.form !== "raw" || this.#hasReplayed || this.#isOff) return request
    const defersRowId = ["change", "savepoint"].includes(kindOf(request.sql)) && !usageOf(request.sql).wasRead
    return defersRowId ? { ...request, defersRowId } : request
  }

  /** Wraps the result of the transaction's latest step. */
  watch(result: ResultSet): ResultSet {
    const { steps } = this.#transaction
    const step = steps.at(-1)
    const { rows, written } = result
    if (step === undefined || written === undefined || this.#isOff) return result
    const write = { offset: steps.length - 1, step, written, isRead: false }
    const due = this.#due
    this.#writes.push(write)
    const read = () => {
      write.isRead = true
      if (isLazy(write.step)) due.add(write)
      return write.written.lastInsertRowid
    }
    const lazy = withLazy({ ...written }, "lastInsertRowid", read)
    this.#results.push(lazy)
    return { rows, written: lazy }
  }

  /** Turns the results into plain objects, once the transaction has ended. */
  close(): void {
    for (const result of this.#results.splice(0)) makePlain(result)
  }

  /** Adds the IDs that were read to their digests. The backend must have forgotten the transaction. */
  validateReads(): void {
    const transaction = this.#transaction
    for (const write of this.#due) {
      const step = { ...write.step, resultDigest: digest({ rows: [], written: write.written }) }
      if (transaction.executed.includes(write.step)) transaction.executed.push(step)
      transaction.steps[write.offset] = write.step = step
      usageOf(step.sql).wasRead = true
    }
    this.#due.clear()
    this.#hasReplayed = true
    // A replay may have changed an ID unnoticed, so the results hold at no known index.
    transaction.base = 0
  }

  /** `resultSets` has one result for each lazy step, or none if the IDs are known to be unchanged. */
  onCommit(resultSets: ReadonlyArray<ResultSet>): void {
    // A write that was interrupted just after it ran is a step too, but is not in `#writes`.
    const written = new Map(this.#transaction.steps.filter(isLazy).map((step, at) => [step, resultSets[at]?.written]))
    for (const write of this.#writes) {
      usageOf(write.step.sql).wasRead = write.isRead
      write.written = written.get(write.step) ?? write.written
    }
    this.close()
  }
}
