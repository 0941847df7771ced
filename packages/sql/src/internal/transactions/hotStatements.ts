/** Predicts conflicts, so that a transaction takes a turn before a contended statement instead of running twice. */
import type { Transaction } from "../client/backend.ts"
import { plainInsertTarget } from "../client/commandChecks.ts"
import { describeStatement } from "../database/openTransaction.ts"
import { memoize } from "../parsing/statementKind.ts"
import type { Request } from "../protocol/statement.ts"

/** A repeated conflict adds `perConflict` turns. An uncontended turn counts as `idleCost` turns. */
const [perConflict, idleCost, maxTurns, maxStatements] = [128, 16, 2048, 100] as const

/** Turns also serialize different rows. That pays only if a body takes at most this many milliseconds. */
const maxBody = 10

const targetOf = memoize((sql) => plainInsertTarget(sql) ?? "")

/** Inserts contend for their table's next key. Other statements contend for the rows that their parameters select. */
const keyOf = (request: Request): string => targetOf(request.sql) || describeStatement(request)

export class HotStatements {
  /** The number of turns that each statement has left. */
  readonly #turns = new Map<string, number>()

  /** `last` is the latest statement that the transaction has issued. */
  onConflict({ contention, steps }: Transaction, statement: string, last = steps.at(-1)): void {
    if (contention === undefined || contention.conflicts === 0) return
    const step = steps.find((each) => describeStatement(each) === statement)
    if (step === undefined || targetOf(step.sql) === "" && (last ?? step).at - step.at > maxBody) return
    if (this.#turns.size >= maxStatements) this.clear()
    const key = keyOf(step)
    this.#turns.set(key, Math.min(maxTurns, (this.#turns.get(key) ?? 0) + perConflict))
  }

  /** Uses up one of the statement's turns, if it has any. */
  needsTurn(request: Request, isIdle: boolean): boolean {
    if (this.#turns.size === 0) return false
    const [key, cost] = [keyOf(request), isIdle ? idleCost : 1]
    const left = this.#turns.get(key) ?? 0
    if (left > cost) this.#turns.set(key, left - cost)
    else this.#turns.delete(key)
    return left > 0
  }

  clear(): void {
    this.#turns.clear()
  }
}
