/** What the other members' hashes say about this node's typed state. */
import type { Index, NodeId } from "../../../engine/data/LogPosition.ts"
import { formOf } from "../../machine/replayTrace.ts"

export interface Report {
  /** Undefined if the state cannot be hashed, or a majority has outvoted it. */
  readonly hash: string | undefined
  /** Whether the sender has run an edited handler that has not matched a hash yet. */
  readonly isUnverified: boolean
  /** Whether the sender has migrated its state, and has not compared it yet. It is then unverified too. */
  readonly isMigrating?: boolean
  /** The hash of each of the application's services. */
  readonly services?: ReadonlyArray<readonly [id: string, hash: string]> | undefined
  /** In this node's own report, the services in which an unverified handler or migration has run. */
  readonly edited?: ReadonlyArray<string> | undefined
}

/**
 * One member's hash beside this node's. An unverified member confirms nothing, because it may run the same edit. An
 * `Incomparable` one usually has another state schema.
 */
export interface Answer {
  readonly from: NodeId
  readonly index: Index
  readonly result: "Equal" | "Different" | "EqualUnverified" | "DifferentUnverified" | "Incomparable"
  /** Present if the services were compared separately: the edited ones that no member has confirmed at this index. */
  readonly unconfirmed?: ReadonlyArray<string>
  /** This node's unverified migrations of the services that differ. */
  readonly migrations?: ReadonlyArray<string>
}

/** For how many indexes the reports are kept. A slow member reports long after the others. */
const maxIndexes = 64

const resultOf = (isEqual: boolean, { isUnverified }: Report): Answer["result"] => {
  if (isUnverified) return isEqual ? "EqualUnverified" : "DifferentUnverified"
  return isEqual ? "Equal" : "Different"
}

/** Sorts the services that both members run with the same state schema. */
const compareServices = (own: Report, peer: Report) => {
  const theirs = new Map(peer.hash === undefined ? [] : peer.services)
  const comparable = (own.services ?? []).filter(([id, hash]) => formOf(theirs.get(id) ?? "") === formOf(hash))
  return {
    equal: comparable.flatMap(([id, hash]) => theirs.get(id) === hash ? [id] : []),
    different: comparable.flatMap(([id, hash]) => theirs.get(id) === hash ? [] : [id])
  }
}

/**
 * Compares the whole states if possible, because their hashes also cover the stored replies. After a deploy that has
 * changed one schema, or the list of services, it compares each service. `confirmed` are the services that match a
 * verified member's, so a peer that differs in one of them is itself at fault.
 */
const compare = (own: Report, peer: Report, confirmed: ReadonlySet<string>): Pick<Answer, "result" | "unconfirmed"> => {
  if (own.hash === undefined || peer.hash === undefined) return { result: "Incomparable" }
  if (formOf(own.hash) === formOf(peer.hash)) return { result: resultOf(own.hash === peer.hash, peer) }
  if (own.services === undefined || peer.services === undefined) return { result: "Incomparable" }
  const { different, equal } = compareServices(own, peer)
  const { edited = [] } = own
  const unconfirmed = edited.filter((id) => !confirmed.has(id))
  if (different.some((id) => !confirmed.has(id))) return { result: resultOf(false, peer), unconfirmed }
  return { result: edited.every((id) => equal.includes(id)) ? resultOf(true, peer) : "Incomparable", unconfirmed }
}

export class PeerEvidence {
  private readonly id: NodeId
  private readonly reports = new Map<Index, Map<NodeId, Report>>()

  constructor(id: NodeId) {
    this.id = id
  }

  add(index: Index, from: NodeId, report: Report): void {
    // Unverified members may have outvoted the sender since. Its hash is then the only evidence against their edit.
    if (report.hash === undefined && this.reports.get(index)?.get(from)?.hash !== undefined) return
    this.reports.set(index, (this.reports.get(index) ?? new Map<NodeId, Report>()).set(from, report))
    if (this.reports.size > maxIndexes) this.reports.delete(Math.min(...this.reports.keys()))
  }

  /** The answers at each index, from `first` on, at which this node has hashed its own state too. */
  answersFrom(first: Index): ReadonlyArray<Answer> {
    return [...this.reports].flatMap(([index, reports]) => {
      const own = reports.get(this.id)
      if (index < first || own === undefined) return []
      const peers = [...reports].filter(([from]) => from !== this.id)
      const confirmed = new Set(peers.flatMap(([, peer]) => peer.isUnverified ? [] : compareServices(own, peer).equal))
      return peers.map(([from, peer]) => ({ from, index, ...compare(own, peer, confirmed) }))
    })
  }

  /** Whether the latest comparison with this member had to take each service separately. */
  hasOtherSchema(id: NodeId): boolean {
    return this.answersFrom(0).findLast(({ from }) => from === id)?.unconfirmed !== undefined
  }

  /** The services that differ in this answer; undefined if a member has not hashed them separately. */
  differingIn({ from, index }: Answer): ReadonlyArray<string> | undefined {
    const [own, peer] = [this.id, from].map((id) => this.reports.get(index)?.get(id))
    return own?.services && peer?.services && compareServices(own, peer).different
  }

  isMigrating(id: NodeId, index: Index): boolean {
    return this.reports.get(index)?.get(id)?.isMigrating === true
  }

  /** The service hashes that this node has reported at `index`. */
  ownServicesAt(index: Index): Report["services"] {
    return this.reports.get(index)?.get(this.id)?.services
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

/** The edited services that none of these answers confirms; undefined unless services were compared separately. */
export const unconfirmedIn = (answers: ReadonlyArray<Answer>): ReadonlyArray<string> | undefined => {
  const [first, ...rest] = answers.flatMap(({ unconfirmed }) => unconfirmed === undefined ? [] : [unconfirmed])
  return first?.filter((id) => rest.every((ids) => ids.includes(id)))
}
