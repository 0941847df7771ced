/**
 * Remembers which answers of watched queries this member has told since the state last changed.
 *
 * A query may use the time, and then each request finds another answer. To a client that has an answer for the same
 * state this is no news. Otherwise it would ask again and again.
 */
import * as MutableHashMap from "effect/MutableHashMap"
import * as Option from "effect/Option"
import type { Question } from "../../service/localQueries.ts"

interface Told {
  readonly revision: number
  readonly hashes: Set<string>
}

/**
 * How many queries are remembered, and how many answers of each. A client gets one more answer if its own is forgotten.
 */
const [maxQueries, maxAnswers] = [1024, 64]

export class SentResults {
  private readonly queries = MutableHashMap.empty<Question, Told>()

  /** Whether a client was told the answer with this hash while the state had this revision. */
  has(question: Question, revision: number, hash: string | undefined): boolean {
    const told = this.find(question, revision)
    return told !== undefined && hash !== undefined && told.hashes.has(hash)
  }

  add(question: Question, revision: number, hash: string): void {
    const told = this.find(question, revision)
    if (told !== undefined) {
      if (told.hashes.size >= maxAnswers) told.hashes.clear()
      told.hashes.add(hash)
      return
    }
    if (MutableHashMap.size(this.queries) >= maxQueries) MutableHashMap.clear(this.queries)
    MutableHashMap.set(this.queries, question, { revision, hashes: new Set([hash]) })
  }

  private find(question: Question, revision: number): Told | undefined {
    const told = Option.getOrUndefined(MutableHashMap.get(this.queries, question))
    return told?.revision === revision ? told : undefined
  }
}
