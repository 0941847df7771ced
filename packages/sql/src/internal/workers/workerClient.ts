/** Calls the functions of an object that lives in a thread of its own. */
import { Failed, Locked, StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import { extname } from "node:path"
import { Worker } from "node:worker_threads"
import type { Call } from "./calls.ts"
import type { Answer, Ask, Role } from "./worker.ts"

/** The type of the answer follows from the call. */
type Resume<A> = (answer: Answer<A>) => void

/** The sources run as TypeScript, the published package as JavaScript. Both files have the same extension. */
const program = new URL(`./worker${extname(import.meta.url)}`, import.meta.url)

export class WorkerClient {
  readonly #path: string
  readonly #worker: Worker
  readonly #waiting = new Map<number, Resume<never>>()
  #unsent: Array<Ask> = []
  #isPosting = false
  #newest = 0
  /** Why the thread answers no more, after it has ended. */
  #ended: string | undefined

  constructor(role: Role) {
    this.#path = role.file
    this.#worker = new Worker(program, { workerData: role })
    this.#worker.on("message", (answers: ReadonlyArray<Answer<never>>) => this.#hear(answers))
    this.#worker.on("error", (cause) => this.#end(String(cause)))
    this.#worker.on("exit", () => this.#end("the thread of the database has ended"))
  }

  /** Succeeds once the database is open. */
  get opened(): Effect.Effect<void, StorageError> {
    return Effect.callback((resume) => {
      this.#waiting.set(0, (answer) => {
        if (!("thrown" in answer)) return resume(Effect.void)
        const { isLocked, thrown } = answer
        const reason = isLocked === true
          ? new Locked({ path: this.#path })
          : new Failed({ operation: "open", path: this.#path, cause: new Error(thrown) })
        resume(Effect.fail(new StorageError({ reason })))
      })
    })
  }

  /** How many calls have no answer yet. */
  get load(): number {
    return this.#waiting.size
  }

  get hasEnded(): boolean {
    return this.#ended !== undefined
  }

  /** Sends a call. The answer comes also if the caller does not wait for it any more. */
  send<A>(name: string, args: ReadonlyArray<unknown>, resume: Resume<A>): void {
    this.put(name, args, resume)
    this.hurry()
  }

  /** Lets a call wait, until another one goes or `hurry` is called. */
  put<A>(name: string, args: ReadonlyArray<unknown>, resume: Resume<A>): void {
    const id = ++this.#newest
    if (this.#ended !== undefined) return resume({ id, thrown: this.#ended })
    // The thread keeps the process alive only while a call is running, like an open file.
    if (this.#waiting.size === 0) this.#worker.ref()
    this.#waiting.set(id, resume)
    this.#unsent.push({ id, name, args })
  }

  /**
   * Sends the calls that wait. Each message may wake the thread, which takes longer than most calls. So those that come
   * together are one message.
   */
  hurry(): void {
    if (this.#isPosting || this.#unsent.length === 0) return
    this.#isPosting = true
    queueMicrotask(() => this.post())
  }

  /** Sends the calls that wait, and does not wait for others. */
  post(): void {
    const asks = this.#unsent
    this.#isPosting = false
    if (asks.length === 0) return // Quicker: each message may wake the thread.
    this.#unsent = []
    this.#worker.postMessage(asks, [])
  }

  get end(): Effect.Effect<void> {
    return Effect.promise(() => this.#worker.terminate())
  }

  #hear(answers: ReadonlyArray<Answer<never>>): void {
    for (const answer of answers) {
      const resume = this.#waiting.get(answer.id)
      this.#waiting.delete(answer.id)
      if (this.#waiting.size === 0) this.#worker.unref()
      resume?.(answer)
    }
  }

  /** All waiting callers must be told, or they would wait forever. */
  #end(thrown: string): void {
    this.#ended ??= thrown
    const waiting = [...this.#waiting]
    this.#waiting.clear()
    for (const [id, resume] of waiting) resume({ id, thrown: this.#ended })
  }
}

/** Takes the answer of a call for its effect. */
export const effectOf = <A>(answer: Answer<A>): Effect.Effect<A> =>
  "thrown" in answer ? Effect.die(new Error(answer.thrown)) : Effect.succeed(answer.value)

/** Calls the functions of an `A` that lives in the thread. */
export const callsOf = <A>(thread: WorkerClient): Call<A> => (name, ...args) =>
  Effect.callback((resume) => thread.send(name, args, (answer: Answer<never>) => resume(effectOf(answer))))

/** Starts a thread, and ends it with the scope. */
export const open = (role: Role): Effect.Effect<WorkerClient, StorageError, Scope> =>
  Effect.tap(Effect.acquireRelease(Effect.sync(() => new WorkerClient(role)), ({ end }) => end), ({ opened }) => opened)
