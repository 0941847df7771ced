/** The main-thread client of a worker: sends method calls and matches their responses. */
import { Failed, Locked, StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import { extname } from "node:path"
import { Worker } from "node:worker_threads"
import type { Call } from "./calls.ts"
import type { CallRequest, CallResponse, Role } from "./worker.ts"

/** The callback for a call's response. */
type Resume<A> = (response: CallResponse<A>) => void

/** The worker file has this file's extension: `.ts` in the sources, `.js` in the published package. */
const workerUrl = new URL(`./worker${extname(import.meta.url)}`, import.meta.url)

export class WorkerClient {
  readonly #path: string
  readonly #worker: Worker
  readonly #waiting = new Map<number, Resume<never>>()
  #unsent: Array<CallRequest> = []
  #isFlushScheduled = false
  #lastId = 0
  /** Why the thread exited. Undefined while it is running. */
  #ended: string | undefined

  constructor(role: Role) {
    this.#path = role.file
    this.#worker = new Worker(workerUrl, { workerData: role })
    this.#worker.on("message", (responses: ReadonlyArray<CallResponse<never>>) => this.#receive(responses))
    this.#worker.on("error", (cause) => this.#end(String(cause)))
    this.#worker.on("exit", () => this.#end("the database thread has exited"))
  }

  /** Succeeds once the database is open. */
  get opened(): Effect.Effect<void, StorageError> {
    return Effect.callback((resume) => {
      this.#waiting.set(0, (response) => {
        if (!("thrown" in response)) return resume(Effect.void)
        const { isLocked, thrown } = response
        const reason = isLocked === true
          ? new Locked({ path: this.#path })
          : new Failed({ operation: "open", path: this.#path, cause: new Error(thrown) })
        resume(Effect.fail(new StorageError({ reason })))
      })
    })
  }

  /** The number of calls in flight. */
  get load(): number {
    return this.#waiting.size
  }

  get hasEnded(): boolean {
    return this.#ended !== undefined
  }

  /** Sends a call. `resume` runs even if the caller has stopped waiting. */
  send<A>(name: string, args: ReadonlyArray<unknown>, resume: Resume<A>): void {
    this.enqueue(name, args, resume)
    this.scheduleFlush()
  }

  /** Buffers a call until the next flush. */
  enqueue<A>(name: string, args: ReadonlyArray<unknown>, resume: Resume<A>): void {
    const id = ++this.#lastId
    if (this.#ended !== undefined) return resume({ id, thrown: this.#ended })
    // Like an open file, the thread keeps the process alive only while a call is in flight.
    if (this.#waiting.size === 0) this.#worker.ref()
    this.#waiting.set(id, resume)
    this.#unsent.push({ id, name, args })
  }

  /**
   * Flushes in a microtask, so that calls from the same tick share one message. Each message may wake the thread, which
   * takes longer than most calls.
   */
  scheduleFlush(): void {
    if (this.#isFlushScheduled || this.#unsent.length === 0) return
    this.#isFlushScheduled = true
    queueMicrotask(() => this.flush())
  }

  /** Sends the buffered calls immediately. */
  flush(): void {
    const calls = this.#unsent
    this.#isFlushScheduled = false
    if (calls.length === 0) return // Quicker: each message may wake the thread.
    this.#unsent = []
    this.#worker.postMessage(calls, [])
  }

  get end(): Effect.Effect<void> {
    return Effect.promise(() => this.#worker.terminate())
  }

  #receive(responses: ReadonlyArray<CallResponse<never>>): void {
    for (const response of responses) {
      const resume = this.#waiting.get(response.id)
      this.#waiting.delete(response.id)
      if (this.#waiting.size === 0) this.#worker.unref()
      resume?.(response)
    }
  }

  /** Fails all calls in flight, which would otherwise wait forever. */
  #end(thrown: string): void {
    this.#ended ??= thrown
    const waiting = [...this.#waiting]
    this.#waiting.clear()
    for (const [id, resume] of waiting) resume({ id, thrown: this.#ended })
  }
}

/** Converts a response to an effect. */
export const effectOf = <A>(response: CallResponse<A>): Effect.Effect<A> =>
  "thrown" in response ? Effect.die(new Error(response.thrown)) : Effect.succeed(response.value)

/** A `Call` for the object hosted by the thread. */
export const callsOf = <A>(thread: WorkerClient): Call<A> => (name, ...args) =>
  Effect.callback((resume) => thread.send(name, args, (response: CallResponse<never>) => resume(effectOf(response))))

/** Starts a worker that is terminated when the scope closes. */
export const open = (role: Role): Effect.Effect<WorkerClient, StorageError, Scope> =>
  Effect.tap(Effect.acquireRelease(Effect.sync(() => new WorkerClient(role)), ({ end }) => end), ({ opened }) => opened)
