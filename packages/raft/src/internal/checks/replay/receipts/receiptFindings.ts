/** Compares the results of a replay with their receipts, and keeps what the replay check must still act on. */
import type { Index, Term } from "../../../../engine/data/LogPosition.ts"
import type { Result } from "../../../machine/results.ts"
import * as Receipt from "./receipt.ts"
import { atDifference, atReceipt } from "./receiptVerdicts.ts"

type Names = ReadonlyArray<string>

/** An entry whose result differs from its receipt. */
export interface Difference {
  readonly verdict: ReturnType<typeof atDifference>
  readonly handler: string
  readonly index: Index
  readonly services: Names
  /** Undefined if the command has failed in both runs, or in neither. */
  readonly outcome: "Fails" | "Succeeds" | undefined
}

export interface Findings {
  /** In log order. Only the first one of each verdict in a service. */
  readonly differences: ReadonlyArray<Difference>
  /** The services with a command that may have been acknowledged, and that no receipt has confirmed. */
  readonly unchecked: Names
}

export class ReceiptFindings implements Findings {
  differences: ReadonlyArray<Difference> = []
  readonly #acceptedUpTo: Index
  readonly #unchecked = new Set<string>()
  /** The services with a command after the latest receipt. If no receipt follows, that command had no reply. */
  readonly #trailing = new Set<string>()
  /** The term of the latest receipt. Each start takes a new term, and some versions write no receipts. */
  #term: Term | undefined
  /** The services in which a handler has run whose source differs from that in its receipt. */
  readonly #edited = new Set<string>()
  /** The services with a difference before the seal, which makes later entries differ too. */
  readonly #unsealed = new Set<string>()
  #overruled: Names = []

  constructor(acceptedUpTo: Index) {
    this.#acceptedUpTo = acceptedUpTo
  }

  get unchecked(): Names {
    return [...this.#unchecked]
  }

  onCommand(index: Index, term: Term, result: Result, stored: Receipt.Receipt | undefined): void {
    const verdict = this.#compare(index, result, stored)
    if (stored !== undefined) {
      this.#term = term
      if (this.#trailing.size > 0) this.#endTrailing()
    }
    if (verdict === "Same" || verdict === "Different") return
    const isTrailing = stored === undefined && term === this.#term
    for (const id of result.services) (isTrailing ? this.#trailing : this.#unchecked).add(id)
  }

  onTime(index: Index, result: Result, stored: Receipt.Receipt | undefined): void {
    this.#compare(index, result, stored)
  }

  /** The state of these services, or of all, is right, whatever the replay has done on the way. */
  forget(services?: Names): void {
    const isRight = (id: string) => services?.includes(id) ?? true
    this.differences = this.differences.filter((difference) => !difference.services.every(isRight))
    for (const ids of [this.#unchecked, this.#trailing, this.#edited, this.#unsealed]) {
      for (const id of ids) if (isRight(id)) ids.delete(id)
    }
  }

  /** A stored state has replaced the replayed one, which has differed from it in the `overruled` services. */
  onReplaced(overruled: Names): void {
    this.forget()
    this.#overruled = overruled
  }

  #endTrailing(): void {
    for (const id of this.#trailing) this.#unchecked.add(id)
    this.#trailing.clear()
  }

  #compare(index: Index, result: Result, stored: Receipt.Receipt | undefined) {
    if (stored === undefined || result.change === undefined) return "Unchecked"
    const replayed = Receipt.of(result.change, result)
    if (replayed.source !== stored.source) { for (const id of result.services) this.#edited.add(id) }
    const verdict = atReceipt(stored, replayed, this.#overruled.some((id) => result.services.includes(id)))
    if (verdict === "Different") this.#add(index, result, stored)
    return verdict
  }

  #add(index: Index, { hasFailed, isSealed, producer: { label }, services }: Result, stored: Receipt.Receipt): void {
    if (!isSealed) { for (const id of services) this.#unsealed.add(id) }
    const verdict = atDifference({
      isAccepted: index <= this.#acceptedUpTo,
      isSealed: !services.some((id) => this.#unsealed.has(id)),
      isEdited: services.some((id) => this.#edited.has(id))
    })
    if (this.differences.some((each) => each.verdict === verdict && each.services.join() === services.join())) return
    const outcome = hasFailed === stored.hasFailed ? undefined : hasFailed ? "Fails" : "Succeeds"
    this.differences = [...this.differences, { verdict, handler: label, index, services, outcome }]
  }
}
