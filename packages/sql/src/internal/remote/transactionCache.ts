/** Transactions of programs outside, as a member remembers them, so that they need not send all of it again. */
import * as Effect from "effect/Effect"
import { type Backend, Transaction } from "../client/backend.ts"
import type { Step } from "../protocol/statement.ts"
import { sizeOf } from "../transactions/optimisticExecution.ts"

/** The oldest ones are forgotten beyond this number, or these bytes. */
const [mostKnown, mostBytes] = [1000, 64 * 1024 * 1024] as const

/** How a program names a transaction that a member may know. */
export interface Named {
  readonly known?: string | undefined
  readonly base: number
  readonly ignoresForeignKeys: boolean
}

export class TransactionCache {
  readonly #forget: Backend["forget"]
  /** Distinguishes this start of this member from all others. */
  readonly #name: string
  readonly #known = new Map<string, Transaction>()
  #newest = 0
  #bytes = 0

  constructor(name: string, forget: Backend["forget"]) {
    this.#name = name
    this.#forget = forget
  }

  /**
   * Takes a transaction out, so that one request at a time goes on with it. Undefined if it is not known. A program
   * that names none has sent all steps.
   */
  take({ base, ignoresForeignKeys, known }: Named, steps: ReadonlyArray<Step>): Transaction | undefined {
    if (known !== undefined) return this.#remove(known)
    const transaction = new Transaction(ignoresForeignKeys)
    transaction.steps.push(...steps)
    transaction.base = base
    transaction.size = steps.reduce((sum, step) => sum + sizeOf(step), 0)
    return transaction
  }

  /** Remembers a transaction, and returns the name that stands for all that was said so far. */
  put(transaction: Transaction): Effect.Effect<string> {
    return Effect.suspend(() => {
      const known = `${this.#name}.${++this.#newest}`
      this.#known.set(known, transaction)
      this.#bytes += transaction.size
      const forgotten: Array<Transaction> = []
      for (const name of this.#known.keys()) {
        if (this.#known.size <= mostKnown && this.#bytes <= mostBytes) break
        const oldest = this.#remove(name)
        if (oldest !== undefined) forgotten.push(oldest)
      }
      return Effect.as(Effect.forEach(forgotten, this.#forget, { discard: true }), known)
    })
  }

  #remove(known: string): Transaction | undefined {
    const transaction = this.#known.get(known)
    if (this.#known.delete(known)) this.#bytes -= transaction?.size ?? 0
    return transaction
  }
}
