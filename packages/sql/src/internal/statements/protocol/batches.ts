/**
 * Several statements in one request. The member runs them as if each had its own request, and responds with the results
 * of a prefix: it stops at an error, or once the results are large.
 */
import * as Effect from "effect/Effect"
import { moreOf, type RequestHead, responseCodec, type ResponseHead } from "./messages.ts"
import type { Request, ResultSet, Step } from "./statement.ts"

export interface Reply<Head = ResponseHead> {
  readonly head: Head
  readonly items: ReadonlyArray<ResultSet>
}

export type Done = Reply<Extract<ResponseHead, { readonly _tag: "Done" }>>

/** The maximum number of statements that a client puts into one request. */
export const maxStatements = 1000

/** The size of the results at which a member stops, in bytes. */
const maxBytes = 8 * 1024 * 1024

/** Runs a request on a member. `handle` runs a request with one new statement. */
export const serve = Effect.fnUntraced(function*<E>(
  head: RequestHead,
  steps: ReadonlyArray<Step>,
  handle: (head: RequestHead, steps: ReadonlyArray<Step>) => Effect.Effect<Reply, E>
): Effect.fn.Return<Reply, E> {
  const count = steps.length - moreOf(head)
  const earlier: Array<Pick<Done["head"], "next">> = []
  const items: Array<ResultSet> = []
  let bytes = 0
  let reply = yield* handle(head, steps.slice(0, count))
  for (const step of steps.slice(count)) {
    if (reply.head._tag !== "Done" || reply.head.refusal !== undefined) break
    const { next } = reply.head
    bytes += responseCodec.encode(reply.head, reply.items).length
    if (bytes > maxBytes || head._tag === "Next" && next?.isOver !== false) break
    const following = yield* handle(head._tag === "Next" ? { ...head, known: next?.known, begins: false } : head, [
      step
    ])
    if (following.head._tag === "NeedsAll") break
    earlier.push({ next })
    items.push(...reply.items)
    reply = following
  }
  return reply.head._tag === "Done" ? { head: { ...reply.head, earlier }, items: [...items, ...reply.items] } : reply
})

/**
 * Splits the response to a batch into one response per statement that ran. There are none if the request as a whole may
 * have been rejected, for example for its size.
 */
export const split = ({ head, items }: Done): Array<Done> => {
  const { earlier, hasRolledBack, next, refusal } = head
  if (refusal !== undefined && (earlier ?? next ?? hasRolledBack) === undefined) return []
  return [...earlier ?? [], head].map((each, at) => ({
    head: { ...each, _tag: "Done" },
    items: items.slice(at, at + 1)
  }))
}

/** A client's batch, whose statements are requested one by one, but sent together. */
export class Batch {
  readonly #requests: ReadonlyArray<Request>
  #position = 0
  /** The responses to the statements from `#position` on. */
  #responses: Array<Done> = []
  #isWorthwhile = true

  constructor(requests: ReadonlyArray<Request>) {
    this.#requests = requests
  }

  /** Whether the member has run statements that have not been requested yet. */
  get isAhead(): boolean {
    return this.#responses.length > 0
  }

  /** Returns the response to a statement. A statement that is not the batch's next one ends the batch. */
  run<E>(request: Request, send: (requests: ReadonlyArray<Request>) => Effect.Effect<Done, E>): Effect.Effect<Done, E> {
    const position = this.#position++
    if (request !== this.#requests[position]) {
      this.#responses = []
      this.#isWorthwhile = false
    }
    const take = () => {
      const response = this.#responses.shift()
      return response === undefined ? send([request]) : Effect.succeed(response)
    }
    if (this.isAhead || !this.#isWorthwhile || this.#position === this.#requests.length) return take()
    return Effect.flatMap(send(this.#requests.slice(position, position + maxStatements)), (done) => {
      this.#responses = split(done)
      this.#isWorthwhile = this.#responses.length > 1
      return take()
    })
  }
}
