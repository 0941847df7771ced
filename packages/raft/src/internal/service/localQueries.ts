/** What the client of a typed service asks its state machine, inside one process. */

/** A query. */
export interface Question {
  readonly tag: string
  readonly payload: unknown
}

/** An answer, and the revision of the state that it was true for. */
export interface Answered {
  readonly revision: number
  readonly answer: unknown
  /** The part of the state that the query looks at, if the service has named one. */
  readonly part?: unknown
}

/** Stands for the last answer when there was none. */
export const nothing: Answered = { revision: -1, answer: undefined }

export const isQuestion = (query: unknown): query is Question =>
  typeof query === "object" && query !== null && "tag" in query && typeof query.tag === "string" && "payload" in query

/** Answers a query, unless the state is still the one for which `last` holds. Throws if the query does. */
export type Again = (question: Question, last: Answered) => Answered

/** Asks the state machine to answer some queries again, in one go. */
export class Review {
  readonly run: (again: Again) => void
  /** The query that was answered last. */
  newest: Question | undefined

  constructor(run: (again: Again) => void) {
    this.run = run
  }
}
