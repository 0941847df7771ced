/** What the other members' hashes say about this node's typed state. */
import type { Index, NodeId } from "../../../engine/data/LogPosition.ts"
import { formOf } from "../../machine/replayTrace.ts"

export interface Report {
  /** Undefined if the state cannot be hashed, or a majority has outvoted it. */
  readonly hash: string | undefined
  /** Whether the sender has run an edited handler that has not matched a hash yet. */
  readonly isUnverified: boolean
}

/**
 * One member's hash beside this node's. An unverified member confirms nothing, because it may run the same edit. An
 * `Incomparable` one usually has another state schema.
 */
export interface Answer {
  readonly from: NodeId
  readonly index: Index
  readonly result: "Equal" | "Different" | "EqualUnverified" | "DifferentUnverified" | "Incomparable"
}

/** For how many indexes the reports are kept. A slow member reports long after the others. */
const maxIndexes = 64

const resultOf = (own: Report, { hash, isUnverified }: Report): Answer["result"] => {
  if (own.hash === undefined || hash === undefined || formOf(own.hash) !== formOf(hash)) return "Incomparable"
  if (isUnverified) return own.hash === hash ? "EqualUnverified" : "DifferentUnverified"
  return own.hash === hash ? "Equal" : "Different"
}

export class PeerEvidence {
  private readonly id: NodeId
  private readonly reports = new Map<Index, Map<NodeId, Report>>()

  constructor(id: NodeId) {
    this.id = id
  }

  add(index: Index, from: NodeId, report: Report): void {
    this.reports.set(index, (this.reports.get(index) ?? new Map<NodeId, Report>()).set(from, report))
    if (this.reports.size > maxIndexes) this.reports.delete(Math.min(...this.reports.keys()))
  }

  /** The answers at each index, from `first` on, at which this node has hashed its own state too. */
  answersFrom(first: Index): ReadonlyArray<Answer> {
    return [...this.reports].flatMap(([index, reports]) => {
      const own = reports.get(this.id)
      if (index < first || own === undefined) return []
      return [...reports].flatMap(([from, report]) =>
        from === this.id ? [] : { from, index, result: resultOf(own, report) }
      )
    })
  }

  /** Whether this node has failed to hash its state, at or after `first`. */
  isUnhashable(first: Index): boolean {
    return [...this.reports].some(([index, reports]) =>
      index >= first && reports.has(this.id) && reports.get(this.id)?.hash === undefined
    )
  }

  /** Whether another member has reported at or after `first`, with or without unverified handlers. */
  hasReport(first: Index, isUnverified: boolean): boolean {
    return [...this.reports].some(([index, reports]) =>
      index >= first && [...reports].some(([from, report]) => from !== this.id && report.isUnverified === isUnverified)
    )
  }
}
