/** Predicts conflicts, so that a transaction takes a turn before a contended statement instead of running twice. */
import type { Transaction } from "../../statements/backend.ts"
import { describeStatement } from "../../statements/openTransaction.ts"
import { plainInsertTarget } from "../../statements/parsing/plainInsert.ts"
import { kindOf, memoize } from "../../statements/parsing/statementKind.ts"
import type { Request } from "../../statements/protocol/statement.ts"

/** A repeated conflict adds `perConflict` turns. An uncontended or unused turn counts as `idleCost` turns. */
const perConflict = 128
const idleCost = 16
const maxTurns = 2048
const maxStatements = 100

/** Turns also serialize different rows. That pays only if a body takes at most this many milliseconds. */
const maxBody = 10

/**
 * Parameters may be mere values, as in an upsert of new rows. An SQL text scores `perNewKey` for a repeated conflict
 * with new parameters, and loses 1 per execution without a turn. At `hotScore` it is hot with any parameters.
 */
const perNewKey = 8
const hotScore = 20

const targetOf = memoize((sql) => plainInsertTarget(sql) ?? "")

/** Inserts contend for their table's next key. Other statements contend for the rows that their parameters select. */
const keyOf = (request: Request): string => targetOf(request.sql) || describeStatement(request)

export class HotStatements {
  /** The number of turns that each statement has left. */
  readonly #turns = new Map<string, number>()
  readonly #scores = new Map<string, number>()
  /** For each statement, the `base` of the latest transaction that had its first conflict there. */
  readonly #lostAt = new Map<string, number>()

  /** `last` is the latest statement that the transaction has issued. */
  onConflict({ base, contention, steps }: Transaction, statement: string, last = steps.at(-1)): void {
    if (contention === undefined) return
    const step = steps.find((each) => describeStatement(each) === statement)
    if (step === undefined || targetOf(step.sql) === "" && (last ?? step).at - step.at > maxBody) return
    if (contention.conflicts === 0 && !this.#willRepeat(step, base)) return
    this.heat(step)
  }

  /** Gives a statement the turns of a repeated conflict. */
  heat(request: Request): void {
    if (Math.max(this.#turns.size, this.#scores.size) >= maxStatements) this.clear()
    const key = this.#blame(request)
    this.#turns.set(key, Math.min(maxTurns, (this.#turns.get(key) ?? 0) + perConflict))
  }

  /** Uses up one of the statement's turns, if it has any. */
  needsTurn(request: Request, isIdle: boolean): boolean {
    if (this.#turns.size === 0) return false
    const { sql } = request
    const key = this.#turns.has(sql) ? sql : keyOf(request)
    const cost = isIdle ? idleCost : 1
    const left = this.#turns.get(key) ?? 0
    if (left > cost) this.#turns.set(key, left - cost)
    else this.#turns.delete(key)
    const score = this.#scores.get(sql) ?? 0
    if (left === 0 && score > 0) this.#scores.set(sql, score - 1)
    return left > 0
  }

  /** A transaction that ends without a commit has gained nothing from its turn. */
  onUnusedTurn({ steps }: Transaction): void {
    for (const step of steps) this.needsTurn(step, true)
  }

  clear(): void {
    this.#turns.clear()
    this.#scores.clear()
  }

  /**
   * Records a first conflict, and returns whether it counts as a repeated one. Transactions that ran a write on the
   * same state and lost are retried together, so they would conflict with each other next. That does not follow
   * for a query, because they may only have read a row that rarely changes.
   */
  #willRepeat(request: Request, base: number): boolean {
    // A transaction that ran on top of commits in flight has no base.
    if (base === 0 || kindOf(request.sql) === "read") return false
    const key = keyOf(request)
    if (this.#lostAt.get(key) === base) return true
    if (this.#lostAt.size >= maxStatements) this.#lostAt.clear()
    this.#lostAt.set(key, base)
    return false
  }

  /** Scores a repeated conflict, and returns the key that gets its turns. */
  #blame(request: Request): string {
    const { sql } = request
    const key = keyOf(request)
    if (targetOf(sql) !== "" || this.#turns.has(key)) return key
    const score = Math.min(hotScore, (this.#scores.get(sql) ?? 0) + perNewKey)
    this.#scores.set(sql, score)
    return score === hotScore ? sql : key
  }
}
