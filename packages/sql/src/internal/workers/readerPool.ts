/**
 * A pool of reader processes, so that a slow query blocks neither commands nor other queries.
 *
 * Cancelling a query kills its process, and a view (an open read transaction) cannot move to another process. Views
 * therefore use separate readers, and share a reader only when there are more views than readers. One further reader
 * decides which queries may run inline: see `sqlite/readers/admission.ts`.
 */
import { Busy } from "effect-raft/RaftError"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type { Scope } from "effect/Scope"
import { rejectedChunk } from "../sqlite/compiled/rowChunks.ts"
import { failed, type Verdict } from "../sqlite/readers/admission.ts"
import type { View } from "../statements/backend.ts"
import type { Outcome, Rejection, Request } from "../statements/protocol/statement.ts"
import { catchStopped, timeoutIn } from "../statements/statementTimeout.ts"
import type { CallResponse } from "./worker.ts"
import { defaultGrace, effectOf, WorkerClient } from "./workerClient.ts"
import type { Events, WorkerProcess } from "./workerProcess.ts"

export interface Options {
  readonly start: (events: Events) => WorkerProcess
  /** The maximum number of readers for queries, and also for views. */
  readonly size: number
  /** The default statement timeout, in milliseconds. */
  readonly timeout: number
}

/** The maximum number of queued queries. */
const maxWaiting = 10_000

/** The maximum number of queries sent to a reader in one batch. */
const maxBatchSize = 64

/** The pool remembers at most `maxFast` SQL strings as fast, each of at most `maxFastLength` characters. */
const maxFast = 1000
const maxFastLength = 10_000

/** At this interval, in milliseconds, the pool stops the readers that were unused since the previous check. */
const idlePeriod = 15_000

/** How long an abandoned statement may run if cancelling it would end other views, in milliseconds. */
const sharedGrace = 5000

const viewLost = Effect.die(
  new Error("the read view ended because a statement in its process was cancelled or crashed")
)

interface Query {
  readonly request: Request
  readonly timeout: number
  readonly resume: (outcome: Effect.Effect<Outcome>) => void
  /** Set while a reader has the query. */
  sent?: { readonly reader: Reader; readonly id: number } | undefined
}

interface Reader {
  readonly worker: WorkerClient
  readonly queries: Set<Query>
  readonly views: Set<number>
  wasUsed: boolean
}

const resultOf = <A>(response: CallResponse<A>, reject: (rejection: Rejection) => A): Effect.Effect<A> =>
  "thrown" in response ? catchStopped(effectOf(response), reject) : Effect.succeed(response.value)

const rejectOutcome = (rejection: Rejection): Outcome => ({ rejection })

const isRunning = ({ worker }: Reader): boolean => worker.failure === undefined

const isIdle = ({ views, wasUsed, worker }: Reader): boolean => !wasUsed && views.size + worker.load === 0

/** Dispatches queued queries to idle readers. Queries whose SQL was fast last time are batched; others run alone. */
class Pool {
  readonly #options: Options
  #queryReaders: Array<Reader> = []
  #viewReaders: Array<Reader> = []
  #judgeReader: Reader | undefined
  readonly #fast = new Set<string>()
  #waiting: Array<Query> = []
  #isDispatchScheduled = false
  #isClosed = false
  readonly #mayRead = Latch.makeUnsafe(true)
  #lastViewId = 0
  /** The number of times that the node has replaced the database. */
  generation = 0

  constructor(options: Options) {
    this.#options = options
  }

  /** Makes readers open the new file. They close the old file immediately, to free its disk space. */
  onReplaced(): void {
    this.generation++
    for (const { worker } of this.#readers) worker.send("closeCurrent", [], () => {})
  }

  get #readers(): ReadonlyArray<Reader> {
    return [...this.#queryReaders, ...this.#viewReaders, ...this.#judgeReader === undefined ? [] : [this.#judgeReader]]
  }

  /** The number of running queries, apart from those in views. A reader runs its batch one query at a time. */
  get running(): number {
    return this.#queryReaders.filter(({ queries }) => queries.size > 0).length
  }

  readonly read = (request: Request): Effect.Effect<Outcome, Busy> =>
    Effect.withFiber((fiber) =>
      Effect.callback<Outcome, Busy>((resume) => {
        if (this.#waiting.length >= maxWaiting) {
          return resume(
            Effect.fail(
              new Busy({ kind: "Overloaded", retryAfter: 100, reason: `${maxWaiting} queries are already queued` })
            )
          )
        }
        const query: Query = { request, resume, timeout: timeoutIn(fiber, this.#options.timeout) }
        this.#waiting.push(query)
        this.#scheduleDispatch()
        return Effect.sync(() => {
          if (query.sent === undefined) this.#waiting = this.#waiting.filter((each) => each !== query)
          else this.#recall(query)
        })
      })
    )

  /** Runs `ReadConnections.judge` in a dedicated reader, because the call may scan a large table and time out. */
  readonly judge = (sql: string, known: Verdict["measured"]): Effect.Effect<Verdict> =>
    Effect.callback<Verdict>((resume) => {
      if (this.#isClosed || !this.#mayRead.isOpen()) return resume(Effect.succeed(failed))
      if (this.#judgeReader === undefined || !isRunning(this.#judgeReader)) {
        const worker = new WorkerClient(this.#options.start)
        this.#judgeReader = { worker, queries: new Set(), views: new Set(), wasUsed: true }
      }
      const { worker } = this.#judgeReader
      this.#judgeReader.wasUsed = true
      const respond = (response: CallResponse<Verdict>) =>
        resume(Effect.succeed("value" in response ? response.value : failed))
      const id = worker.send("judge", [sql, known, this.generation], respond, this.#options.timeout)
      return Effect.sync(() => worker.abandon(id))
    })

  readonly view: Effect.Effect<View, never, Scope> = Effect.gen({ self: this }, function*() {
    while (!this.#mayRead.isOpen()) yield* this.#mayRead.await
    if (this.#isClosed) return yield* Effect.die(new Error("the database is closed"))
    const view = ++this.#lastViewId
    let isReleased = false
    const reader = yield* Effect.acquireRelease(
      Effect.sync(() => this.#placeView(view)),
      // Release the view without waiting, because the reader may be running another view's statement.
      ({ views, worker }) =>
        Effect.sync(() => {
          isReleased = true
          views.delete(view)
          worker.send("release", [view], () => {})
        })
    )
    const run = <A>(name: string, args: ReadonlyArray<unknown>, reject: (rejection: Rejection) => A) =>
      Effect.withFiber((fiber) =>
        Effect.callback<A>((resume) => {
          if (!reader.views.has(view)) return resume(viewLost)
          const respond = (response: CallResponse<A>) =>
            resume("thrown" in response || reader.views.has(view) ? resultOf(response, reject) : viewLost)
          const id = reader.worker.send(name, [view, ...args], respond, timeoutIn(fiber, this.#options.timeout))
          return Effect.sync(() => reader.worker.abandon(id))
        })
      )
    yield* Effect.callback<unknown>((resume) => {
      reader.worker.send("openView", [view], (response) => {
        // Register the view again. If the process was replaced meanwhile, `onExit` has cleared `views`.
        if (!("thrown" in response) && !isReleased) reader.views.add(view)
        resume(effectOf(response))
      })
    })
    return {
      read: (request) => run("readView", [request], rejectOutcome),
      chunk: (request, number) => run("chunk", [request, number], rejectedChunk)
    }
  })

  /**
   * A background loop that stops idle readers. The first reader for queries and the first for views stay, so that a
   * rare read does not wait for a process to start.
   */
  readonly retire: Effect.Effect<never> = Effect.forever(Effect.delay(
    Effect.suspend(() => {
      const kept = [this.#queryReaders.find(isRunning), this.#viewReaders.find(isRunning)]
      const idle = this.#readers.filter((reader) => isIdle(reader) && !kept.includes(reader))
      for (const reader of this.#readers) reader.wasUsed = reader.views.size > 0
      this.#queryReaders = this.#queryReaders.filter((reader) => !idle.includes(reader))
      this.#viewReaders = this.#viewReaders.filter((reader) => !idle.includes(reader))
      if (idle.some((reader) => reader === this.#judgeReader)) this.#judgeReader = undefined
      return Effect.uninterruptible(endAll(idle))
    }),
    idlePeriod
  ))

  readonly end: Effect.Effect<void> = Effect.suspend(() => {
    this.#isClosed = true
    this.#scheduleDispatch()
    return endAll(this.#readers)
  })

  /** Stops all readers until the scope closes. Running queries are queued again, and open views end. */
  readonly suspend: Effect.Effect<void, never, Scope> = Effect.acquireRelease(
    Effect.suspend(() => {
      this.#mayRead.closeUnsafe()
      const readers = this.#readers
      const running = this.#queryReaders.splice(0).flatMap(({ queries }) => [...queries])
      for (const query of running) this.#recall(query)
      this.#waiting.unshift(...running)
      return endAll(readers)
    }),
    () => Effect.map(this.#mayRead.open, () => this.#scheduleDispatch())
  )

  #placeView(view: number): Reader {
    this.#viewReaders = this.#viewReaders.filter(isRunning)
    const loadOf = ({ views, worker }: Reader) => views.size + worker.load
    let [reader] = this.#viewReaders.toSorted((left, right) => loadOf(left) - loadOf(right))
    if (reader === undefined || reader.views.size > 0 && this.#viewReaders.length < this.#options.size) {
      const views = new Set<number>()
      const worker = new WorkerClient(this.#options.start, {
        onExit: () => views.clear(),
        grace: ({ args: [own] }) => [...views].some((each) => each !== own) ? sharedGrace : defaultGrace
      })
      reader = { worker, views, queries: new Set(), wasUsed: true }
      this.#viewReaders.push(reader)
    }
    reader.views.add(view)
    reader.wasUsed = true
    return reader
  }

  #startQueryReader(): void {
    const queries = new Set<Query>()
    const worker = new WorkerClient(this.#options.start, {
      onIdle: () => this.#scheduleDispatch(),
      // When a query is slow, requeue the rest of its batch, so that other readers can run those queries.
      onProgress: ({ id }) => {
        const others = [...queries].filter(({ sent }) => sent?.id !== id)
        for (const query of others) this.#recall(query)
        for (const { request } of queries) this.#fast.delete(request.sql)
        this.#waiting.unshift(...others)
        this.#scheduleDispatch()
      }
    })
    this.#queryReaders.push({ worker, queries, views: new Set(), wasUsed: true })
    if (worker.failure !== undefined) this.#scheduleDispatch()
  }

  /** Abandons a query on its reader, so that it can be queued again. */
  #recall(query: Query): void {
    query.sent?.reader.worker.abandon(query.sent.id)
    query.sent?.reader.queries.delete(query)
    query.sent = undefined
  }

  /** Dispatches in a microtask, so that queries started in the same tick can be batched. */
  #scheduleDispatch(): void {
    if (this.#isDispatchScheduled || this.#waiting.length === 0) return
    this.#isDispatchScheduled = true
    queueMicrotask(() => {
      this.#isDispatchScheduled = false
      this.#dispatch()
    })
  }

  #dispatch(): void {
    if (!this.#mayRead.isOpen()) return
    const failure = this.#isClosed
      ? "the database is closed"
      : this.#queryReaders.find((reader) => !isRunning(reader))?.worker.failure?.thrown
    if (failure !== undefined) {
      this.#queryReaders = this.#queryReaders.filter(isRunning)
      if (this.#isClosed || this.#queryReaders.length === 0) {
        for (const { resume } of this.#waiting.splice(0)) resume(Effect.die(new Error(failure)))
      }
    }
    for (const reader of this.#queryReaders) {
      if (this.#waiting.length > 0 && reader.worker.isOpen && reader.worker.load === 0) this.#sendBatch(reader)
    }
    const canGrow = failure === undefined && this.#queryReaders.length < this.#options.size
    if (this.#waiting.length > 0 && canGrow && this.#queryReaders.every(({ worker }) => worker.isOpen)) {
      this.#startQueryReader()
    }
  }

  #sendBatch(reader: Reader): void {
    const firstSlow = this.#waiting.findIndex(({ request }) => !this.#fast.has(request.sql))
    const count = firstSlow < 0 ? this.#waiting.length : Math.max(1, firstSlow)
    reader.wasUsed = true
    for (const query of this.#waiting.splice(0, Math.min(maxBatchSize, count))) {
      const { request, resume, timeout } = query
      const respond = (response: CallResponse<Outcome>) => {
        reader.queries.delete(query)
        if ("thrown" in response || response.isSlow === true) this.#fast.delete(request.sql)
        else if (this.#fast.size < maxFast && request.sql.length <= maxFastLength) this.#fast.add(request.sql)
        resume(resultOf(response, rejectOutcome))
      }
      reader.queries.add(query)
      query.sent = { reader, id: reader.worker.send("read", [request, this.generation], respond, timeout) }
    }
    reader.worker.flush()
  }
}

const endAll = (readers: ReadonlyArray<Reader>): Effect.Effect<void> =>
  Effect.forEach(readers, ({ worker }) => worker.end, { concurrency: "unbounded", discard: true })

/** Opens a pool, whose readers start on demand. */
export const open = (options: Options): Effect.Effect<Pool, never, Scope> =>
  Effect.tap(
    Effect.acquireRelease(Effect.sync(() => new Pool(options)), ({ end }) => end),
    ({ retire }) => Effect.forkScoped(retire)
  )
