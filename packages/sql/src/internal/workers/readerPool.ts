/** Answers queries in threads of their own, so that a slow one holds up neither the commands nor other queries. */
import { Busy } from "effect-raft/RaftError"
import * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import type { Readers } from "../client/localBackend.ts"
import type { Answered, ReadConnections } from "../database/readConnections.ts"
import type { Outcome, Request } from "../protocol/statement.ts"
import type { Answer } from "./worker.ts"
import { callsOf, type WorkerClient } from "./workerClient.ts"

/** How many queries may wait for a thread. */
const mostWaiting = 10_000

/** How many queries a thread gets at once. */
const mostAtOnce = 64

/** Of so many texts the pool remembers that they are quick. */
const mostQuick = 1000

interface Waiting {
  readonly request: Request
  readonly resume: (outcome: Effect.Effect<Outcome>) => void
}

/**
 * Gives queries to threads that have nothing to do. The others wait. Queries go together if their texts were quick
 * before, and alone otherwise.
 */
class Pool {
  readonly #size: number
  readonly #start: () => WorkerClient
  #threads: Array<WorkerClient> = []
  readonly #quick = new Set<string>()
  #waiting: Array<Waiting> = []
  #newestView = 0
  /** How often another database has taken the place of the one before. */
  generation = 0

  constructor(start: () => WorkerClient, size: number) {
    this.#start = start
    this.#size = size
  }

  readonly read = (request: Request) =>
    Effect.callback<Outcome, Busy>((resume) => {
      if (this.#waiting.length >= mostWaiting) {
        return resume(Effect.fail(new Busy({ retryAfter: 100, reason: `${mostWaiting} queries wait already` })))
      }
      const waiting: Waiting = { request, resume }
      this.#waiting.push(waiting)
      // Others that begin at the same time can go with this one.
      if (this.#waiting.length === 1) queueMicrotask(() => this.#ask())
      return Effect.sync(() => {
        this.#waiting = this.#waiting.filter((each) => each !== waiting)
      })
    })

  get view(): Readers["view"] {
    return Effect.suspend(() => {
      const thread = this.#idle ?? this.#threads.toSorted((left, right) => left.load - right.load)[0]
      if (thread === undefined) return Effect.die(new Error("there are no threads for queries"))
      const call = callsOf<ReadConnections>(thread)
      const view = ++this.#newestView
      const kept = Effect.acquireRelease(call("keep", view), () => call("release", view))
      return Effect.as(kept, {
        read: (request: Request) => call("readKept", view, request),
        piece: (request: Request, number?: number) => call("piece", view, request, number)
      })
    })
  }

  get end(): Effect.Effect<void> {
    return Effect.suspend(() => Effect.forEach(this.#threads, ({ end }) => end, { discard: true }))
  }

  /**
   * A thread without work. It is started if there are not as many yet as there may be. One that has ended, for instance
   * by an answer that did not fit into its memory, makes room.
   */
  get #idle(): WorkerClient | undefined {
    this.#threads = this.#threads.filter(({ hasEnded }) => !hasEnded)
    const idle = this.#threads.find(({ load }) => load === 0)
    if (idle !== undefined || this.#threads.length >= this.#size) return idle
    const thread = this.#start()
    this.#threads.push(thread)
    return thread
  }

  #ask(): void {
    while (this.#waiting.length > 0) {
      const thread = this.#idle
      if (thread === undefined) return
      const next = this.#take()
      const requests = next.map(({ request }) => request)
      thread.send("readAll", [requests, this.generation], (answer: Answer<ReadonlyArray<Answered>>) => {
        next.forEach(({ request, resume }, place) => resume(this.#outcomeOf(request, answer, place)))
        this.#ask()
      })
    }
  }

  /** Takes the queries that go next to a thread. */
  #take(): ReadonlyArray<Waiting> {
    const isSlow = ({ request }: Waiting) => !this.#quick.has(request.sql)
    const first = this.#waiting.findIndex(isSlow)
    const count = first < 0 ? this.#waiting.length : Math.max(1, first)
    return this.#waiting.splice(0, Math.min(mostAtOnce, count))
  }

  #outcomeOf({ sql }: Request, answer: Answer<ReadonlyArray<Answered>>, place: number): Effect.Effect<Outcome> {
    const answered = "thrown" in answer ? undefined : answer.value[place]
    if (answered === undefined) return Effect.die(new Error("thrown" in answer ? answer.thrown : "no answer"))
    if (!answered.isQuick) this.#quick.delete(sql)
    else if (this.#quick.size < mostQuick) this.#quick.add(sql)
    return Effect.succeed(answered.outcome)
  }
}

/** `start` starts a thread. There are at most `size`. */
export const open = (start: () => WorkerClient, size: number): Effect.Effect<Pool, never, Scope> =>
  Effect.acquireRelease(Effect.sync(() => new Pool(start, size)), ({ end }) => end)
