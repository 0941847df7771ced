/** A member's cache of remote clients' open transactions, which avoids resending their earlier statements. */
import * as Effect from "effect/Effect"
import { type Backend, Transaction, type TransactionRef } from "../../statements/backend.ts"
import { sizeOfAll } from "../../statements/protocol/commandCodec.ts"
import type { Step } from "../../statements/protocol/statement.ts"
import { orProbe } from "../backend/existingDefinitions.ts"

/** The oldest transactions are evicted beyond this count or total size. */
const maxEntries = 1000
const maxBytes = 64 * 1024 * 1024

export class TransactionCache {
  readonly #forget: Backend["forget"]
  /** A token prefix that is unique to this member and this startup. */
  readonly #name: string
  readonly #entries = new Map<string, Transaction>()
  #lastId = 0
  #bytes = 0

  constructor(name: string, forget: Backend["forget"]) {
    this.#name = name
    this.#forget = forget
  }

  /**
   * Removes and returns a transaction, so that only one request uses it at a time. Returns undefined on a cache miss.
   * Without a token, builds the transaction from `steps`. The client's `base` is ignored, because a disaster recovery
   * may have lost the entries up to that index. The rebuilt transaction has base 0 instead, so the member validates all
   * its results.
   */
  take({ ignoresForeignKeys, known }: TransactionRef, steps: ReadonlyArray<Step>): Transaction | undefined {
    if (known !== undefined) return this.#remove(known)
    const transaction = new Transaction(ignoresForeignKeys)
    for (const step of steps) transaction.steps.push(orProbe(step))
    transaction.isRemote = true
    transaction.isResent = steps.length > 0
    transaction.size = sizeOfAll(steps)
    return transaction
  }

  /** Caches a transaction and returns a new token for its current state. */
  put(transaction: Transaction): Effect.Effect<string> {
    return Effect.suspend(() => {
      const known = `${this.#name}.${++this.#lastId}`
      this.#entries.set(known, transaction)
      this.#bytes += transaction.size
      const evicted: Array<Transaction> = []
      for (const name of this.#entries.keys()) {
        if (this.#entries.size <= maxEntries && this.#bytes <= maxBytes) break
        const oldest = this.#remove(name)
        if (oldest !== undefined) evicted.push(oldest)
      }
      return Effect.as(Effect.forEach(evicted, this.#forget, { discard: true }), known)
    })
  }

  #remove(known: string): Transaction | undefined {
    const transaction = this.#entries.get(known)
    if (this.#entries.delete(known)) this.#bytes -= transaction?.size ?? 0
    return transaction
  }
}
