/**
 * The registry of a member's running statements, from the application, remote clients and operators. It wraps the
 * member's backend, and stores no parameter values.
 *
 * Each statement runs in its own fiber, so that a cancellation fails the statement without interrupting the caller. A
 * write can be cancelled only until it is proposed, because every member must then apply it.
 */
import type { Raft } from "effect-raft/Raft"
import * as Monotonic from "effect-raft/shared/Monotonic"
import type * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import type { Scope } from "effect/Scope"
import { rejectedChunk } from "../../sqlite/compiled/rowChunks.ts"
import type { Backend, View } from "../../statements/backend.ts"
import type { Chunk, Outcome, Rejection, Reply } from "../../statements/protocol/statement.ts"

/** The source of the statements of the member's own `SqlClient`. */
export const application = "application"

/** Who has sent the current statement. */
export const Source = Context.Reference<string>("@effect-raft/sql/Source", { defaultValue: () => application })

/**
 * The kind of a running statement.
 *
 * - `query`: a read outside a transaction, or in a view
 * - `stream`: a query whose rows are read in chunks. It runs until its last chunk, even while its client is idle
 * - `transaction`: a statement in an optimistic transaction
 * - `write`: a statement or a batch outside a transaction
 * - `commit`: the commit of a transaction
 */
export type Kind = "query" | "stream" | "transaction" | "write" | "commit"

export interface Statement {
  readonly kind: Kind
  /** The SQL. For a batch or a commit, that of its first statement. */
  readonly sql: string
  /** The number of statements in a batch or a commit, and otherwise 1. */
  readonly count: number
  readonly source: string
}

/** A statement in `list`. */
export interface Listed extends Statement {
  readonly id: string
  readonly millis: number
  readonly isCancellable: boolean
}

/** Receives each statement when it ends. `exit` is undefined if it was interrupted, or its stream was abandoned. */
export type Listener = (
  statement: Statement,
  millis: number,
  exit: Exit.Exit<Outcome | Reply | Chunk, unknown> | undefined
) => void

/** The result of cancelling a statement. A `proposed` write has been proposed to the log, and cannot be cancelled. */
export type Cancellation = "cancelled" | "proposed" | "notRunning"

interface Running extends Statement {
  readonly number: number
  readonly startedAt: number
  isProposed: boolean
  /** Absent between the chunks of a stream. */
  fiber: Fiber.Fiber<unknown, unknown> | undefined
  cancellation: Rejection | undefined
}

/** One call of the backend for a statement. */
interface Call<A, E> {
  readonly begin: (caller: Fiber.Fiber<unknown, unknown>) => Running
  readonly work: (running: Running) => Effect.Effect<A, E>
  readonly onCancel: (rejection: Rejection) => A
  readonly onExit: (running: Running, exit: Exit.Exit<A, E> | undefined) => void
}

const CurrentWrite = Context.Reference<Running | undefined>("@effect-raft/sql/CurrentWrite", {
  defaultValue: () => undefined
})

/** `SQLITE_ABORT`. Unlike a timeout, it is not classified as retryable. */
const aborted = 4

const rejected = (rejection: Rejection) => ({ rejection })

export class RunningStatements {
  readonly #clock: Clock.Clock
  /** Distinguishes statement IDs from the IDs issued before a restart. */
  readonly #prefix: string
  readonly #running = new Set<Running>()
  readonly #listeners: Array<Listener> = []
  #lastNumber = 0

  constructor(clock: Clock.Clock) {
    this.#clock = clock
    this.#prefix = Math.floor(clock.currentTimeMillisUnsafe()).toString(36)
  }

  get size(): number {
    return this.#running.size
  }

  /** The listener runs synchronously for every statement, so it must be cheap and must not throw. */
  onEnd(listener: Listener): void {
    this.#listeners.push(listener)
  }

  /** Returns the `limit` oldest statements. */
  list(limit: number): ReadonlyArray<Listed> {
    const now = Monotonic.nowOf(this.#clock)
    return [...this.#running].slice(0, limit).map((running) => {
      const { count, isProposed, kind, source, sql, startedAt } = running
      return { id: this.#idOf(running), kind, sql, count, source, millis: now - startedAt, isCancellable: !isProposed }
    })
  }

  /** Cancels a statement for the operator `by`. A cancelled statement has changed nothing, and ends its transaction. */
  cancel(id: string, by: string): Cancellation {
    const running = [...this.#running].find((each) => this.#idOf(each) === id)
    if (running === undefined) return "notRunning"
    if (running.isProposed) return "proposed"
    running.cancellation = { errcode: aborted, message: `the statement was cancelled by ${by} and changed nothing` }
    if (running.fiber === undefined) this.#end(running, Exit.succeed(rejectedChunk(running.cancellation)))
    else running.fiber.interruptUnsafe()
    return "cancelled"
  }

  /** Wraps `propose` to mark the current write as proposed. A proposed write cannot be cancelled. */
  trackProposals(propose: Raft["Service"]["propose"]): Raft["Service"]["propose"] {
    return (command) =>
      Effect.withFiber((fiber) => {
        const running = fiber.getRef(CurrentWrite)
        if (running?.cancellation !== undefined) return Effect.interrupt
        if (running !== undefined) running.isProposed = true
        return propose(command)
      })
  }

  /** Wraps a member's backend, so that a statement's time includes all its waits after `withLimits`. */
  wrap(backend: Backend): Backend {
    return {
      ...backend,
      read: (request, options) => this.#track("query", request.sql, 1, backend.read(request, options), rejected),
      execute: (transaction, request) =>
        this.#track("transaction", request.sql, 1, backend.execute(transaction, request), (rejection) => {
          transaction.end = "rolled back"
          return { rejection }
        }),
      commit: (command) => {
        const [first] = command.steps
        if (first === undefined) return backend.commit(command)
        const kind = first.resultDigest === undefined ? "write" : "commit"
        return this.#track(kind, first.sql, command.steps.length, backend.commit(command), rejected)
      },
      view: (options) => Effect.flatMap(backend.view(options), (view) => this.#wrapView(view))
    }
  }

  #wrapView(view: View): Effect.Effect<View, never, Scope> {
    /** The unfinished streams, by seed. A cancelled one stays, so that its later chunks fail. */
    const streams = new Map<string, Running>()
    const wrapped: View = {
      read: (request) => this.#track("query", request.sql, 1, view.read(request), rejected),
      chunk: (request, number) =>
        this.#run({
          begin: (caller) => {
            const running = streams.get(request.seed) ?? this.#begin("stream", request.sql, 1, caller)
            streams.set(request.seed, running)
            return running
          },
          work: (running) => running.cancellation === undefined ? view.chunk(request, number) : Effect.interrupt,
          onCancel: rejectedChunk,
          onExit: (running, exit) => {
            if (exit !== undefined && Exit.isSuccess(exit) && !exit.value.isLast) return
            if (running.cancellation === undefined) streams.delete(request.seed)
            this.#end(running, exit)
          }
        })
    }
    const endAll = Effect.sync(() => streams.forEach((running) => this.#end(running, undefined)))
    return Effect.as(Effect.addFinalizer(() => endAll), wrapped)
  }

  #idOf({ number }: Running): string {
    return `${this.#prefix}.${number}`
  }

  #begin(kind: Kind, sql: string, count: number, caller: Fiber.Fiber<unknown, unknown>): Running {
    const running: Running = {
      kind,
      sql,
      count,
      source: caller.getRef(Source),
      number: ++this.#lastNumber,
      startedAt: Monotonic.nowOf(this.#clock),
      isProposed: false,
      fiber: undefined,
      cancellation: undefined
    }
    this.#running.add(running)
    return running
  }

  #end(running: Running, exit: Parameters<Listener>[2]): void {
    if (!this.#running.delete(running) || this.#listeners.length === 0) return
    const millis = Monotonic.nowOf(this.#clock) - running.startedAt
    for (const listener of this.#listeners) listener(running, millis, exit)
  }

  #track<A extends Outcome | Reply, E>(
    kind: Kind,
    sql: string,
    count: number,
    work: Effect.Effect<A, E>,
    onCancel: (rejection: Rejection) => NoInfer<A>
  ): Effect.Effect<A, E> {
    const isWrite = kind === "write" || kind === "commit"
    return this.#run<A, E>({
      begin: (caller) => this.#begin(kind, sql, count, caller),
      work: (running) => isWrite ? Effect.provideService(work, CurrentWrite, running) : work,
      onCancel,
      onExit: (running, exit) => this.#end(running, exit)
    })
  }

  /** Runs a call in a new fiber, which is interrupted with its caller. */
  #run<A, E>({ begin, onCancel, onExit, work }: Call<A, E>): Effect.Effect<A, E> {
    return Effect.suspend(() => {
      let unfinished: Fiber.Fiber<A, E> | undefined
      const started = Effect.withFiber((caller) => {
        const running = begin(caller)
        const fiber = Effect.runForkWith(caller.context)(work(running))
        let result: Exit.Exit<A, E> | undefined
        running.fiber = unfinished = fiber
        fiber.addObserver((exit) => {
          running.fiber = unfinished = undefined
          result = running.cancellation === undefined ? exit : Exit.succeed(onCancel(running.cancellation))
          onExit(running, Exit.hasInterrupts(result) ? undefined : result)
        })
        return result ?? Effect.flatMap(Fiber.await(fiber), (exit) => result ?? exit)
      })
      return Effect.onExitPrimitive(started, () => unfinished && Fiber.interrupt(unfinished))
    })
  }
}
