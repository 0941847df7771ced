/** A pool of reader threads, so that a slow query blocks neither commands nor other queries. */
import { Busy } from "effect-raft/RaftError"
import * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import type { Readers } from "../client/localBackend.ts"
import type { QueryResult, ReadConnections } from "../database/readConnections.ts"
import type { Outcome, Request } from "../protocol/statement.ts"
import type { CallResponse } from "./worker.ts"
import { callsOf, type WorkerClient } from "./workerClient.ts"

/** The maximum number of queued queries. */
const maxWaiting = 10_000

/** The maximum number of queries sent to a thread in one batch. */
const maxBatchSize = 64

/** The maximum number of SQL strings remembered as fast. */
const maxFast = 1000

interface Waiting {
  readonly request: Request
  readonly resume: (outcome: Effect.Effect<Outcome>) => void
}

/** Dispatches queued queries to idle threads. Queries whose SQL was fast last time are batched; others run alone. */
class Pool {
  readonly #size: number
  readonly #start: () => WorkerClient
  #threads: Array<WorkerClient> = []
  readonly #fast = new Set<string>()
  #waiting: Array<Waiting> = []
  #lastViewId = 0
  /** The number of times a restore has replaced the database. */
  generation = 0

  constructor(start: () => WorkerClient, size: number) {
    this.#start = start
    this.#size = size
  }

  readonly read = (request: Request) =>
    Effect.callback<Outcome, Busy>((resume) => {
      if (this.#waiting.length >= maxWaiting) {
        return resume(Effect.fail(new Busy({ retryAfter: 100, reason: `${maxWaiting} queries are already queued` })))
      }
      const waiting: Waiting = { request, resume }
      this.#waiting.push(waiting)
      // Defer, so that queries started in the same tick can be batched.
      if (this.#waiting.length === 1) queueMicrotask(() => this.#dispatch())
      return Effect.sync(() => {
        this.#waiting = this.#waiting.filter((each) => each !== waiting)
      })
    })

  get view(): Readers["view"] {
    return Effect.suspend(() => {
      const thread = this.#idle ?? this.#threads.toSorted((left, right) => left.load - right.load)[0]
      if (thread === undefined) return Effect.die(new Error("there are no reader threads"))
      const call = callsOf<ReadConnections>(thread)
      const view = ++this.#lastViewId
      const kept = Effect.acquireRelease(call("openView", view), () => call("release", view))
      return Effect.as(kept, {
        read: (request: Request) => call("readView", view, request),
        chunk: (request: Request, number?: number) => call("chunk", view, request, number)
      })
    })
  }

  get end(): Effect.Effect<void> {
    return Effect.suspend(() => Effect.forEach(this.#threads, ({ end }) => end, { discard: true }))
  }

  /**
   * An idle thread, started on demand up to the pool size. Threads that have exited, for example because a result
   * exhausted their memory, are replaced.
   */
  get #idle(): WorkerClient | undefined {
    this.#threads = this.#threads.filter(({ hasEnded }) => !hasEnded)
    const idle = this.#threads.find(({ load }) => load === 0)
    if (idle !== undefined || this.#threads.length >= this.#size) return idle
    const thread = this.#start()
    this.#threads.push(thread)
    return thread
  }

  #dispatch(): void {
    while (this.#waiting.length > 0) {
      const thread = this.#idle
      if (thread === undefined) return
      const next = this.#take()
      const requests = next.map(({ request }) => request)
      thread.send("readAll", [requests, this.generation], (response: CallResponse<ReadonlyArray<QueryResult>>) => {
        next.forEach(({ request, resume }, offset) => resume(this.#outcomeOf(request, response, offset)))
        this.#dispatch()
      })
    }
  }

  /** Dequeues the next batch of queries. */
  #take(): ReadonlyArray<Waiting> {
    const isSlow = ({ request }: Waiting) => !this.#fast.has(request.sql)
    const first = this.#waiting.findIndex(isSlow)
    const count = first < 0 ? this.#waiting.length : Math.max(1, first)
    return this.#waiting.splice(0, Math.min(maxBatchSize, count))
  }

  #outcomeOf(
    { sql }: Request,
    response: CallResponse<ReadonlyArray<QueryResult>>,
    offset: number
  ): Effect.Effect<Outcome> {
    const result = "thrown" in response ? undefined : response.value[offset]
    if (result === undefined) return Effect.die(new Error("thrown" in response ? response.thrown : "no result"))
    if (!result.isFast) this.#fast.delete(sql)
    else if (this.#fast.size < maxFast) this.#fast.add(sql)
    return Effect.succeed(result.outcome)
  }
}

/** Opens a pool of at most `size` threads, each created by `start`. */
export const open = (start: () => WorkerClient, size: number): Effect.Effect<Pool, never, Scope> =>
  Effect.acquireRelease(Effect.sync(() => new Pool(start, size)), ({ end }) => end)
