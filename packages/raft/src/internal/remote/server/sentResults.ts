/**
 * Tracks the results of watched queries that this member has sent since the state last changed.
 *
 * A time-dependent query returns a different result on every request. If each result were an update, the client would
 * poll in a tight loop. Therefore a client that has a result for the current state revision gets no update.
 */
import type { QueryRequest } from "../../service/definition/localQueries.ts"
import { keyOf } from "../../service/watch/queryKey.ts"

interface Sent {
  readonly revision: number
  readonly hashes: Set<string>
}

/** The maximum number of queries tracked, and of results per query. An eviction costs a client one redundant result. */
const maxQueries = 1024
const maxResults = 64

export class SentResults {
  private readonly queries = new Map<string, Sent>()

  /** Whether the result with this hash was sent to a client at this state revision. */
  has(query: QueryRequest, revision: number, hash: string | undefined): boolean {
    const sent = this.find(query, revision)
    return sent !== undefined && hash !== undefined && sent.hashes.has(hash)
  }

  /** Like `has`, for the latest revision at which any result of the query was sent. */
  includes(query: QueryRequest, hash: string | undefined): boolean {
    return hash !== undefined && this.queries.get(keyOf(query))?.hashes.has(hash) === true
  }

  add(query: QueryRequest, revision: number, hash: string): void {
    const sent = this.find(query, revision)
    if (sent !== undefined) {
      if (sent.hashes.size >= maxResults) sent.hashes.clear()
      sent.hashes.add(hash)
      return
    }
    if (this.queries.size >= maxQueries) this.queries.clear()
    this.queries.set(keyOf(query), { revision, hashes: new Set([hash]) })
  }

  private find(query: QueryRequest, revision: number): Sent | undefined {
    const sent = this.queries.get(keyOf(query))
    return sent?.revision === revision ? sent : undefined
  }
}
