/**
 * The writer process of a file database.
 *
 * A new process resumes from the applied index in the file. No reply is lost when a statement is cancelled, because the
 * process sends the response to each batch before it starts another call.
 */
import { Failed, Locked, StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import type { Scope } from "effect/Scope"
import type { Database } from "../database/database.ts"
import type { Call, NameIn } from "./calls.ts"
import { timeoutIn } from "./statementTimeout.ts"
import type { CallResponse } from "./worker.ts"
import { effectOf, WorkerClient } from "./workerClient.ts"
import * as WorkerProcess from "./workerProcess.ts"

/** The calls that run an application's SQL outside the log. They can be cancelled: see `StatementStopped`. */
const statements: ReadonlySet<string> = new Set<NameIn<Database>>(["execute", "check", "speculate"])

/** The delay before a process that has crashed repeatedly is replaced, in milliseconds. */
const restartDelay = 1000

/** How long a call may delay the shutdown, in milliseconds. The log still has a command that is cut short. */
const shutdownGrace = 1000

export class Writer {
  readonly worker: WorkerClient
  readonly #timeout: number
  /** Whether the process holds a partly received snapshot, which a new process would lack. */
  #isRestoring = false
  #isClosing = false
  #onOpened: (() => void) | undefined

  /** `timeout` is the default statement timeout in milliseconds. `fork` runs an effect until the writer is closed. */
  constructor(file: string, timeout: number, fork: (effect: Effect.Effect<void>) => void) {
    this.#timeout = timeout
    this.worker = new WorkerClient((events) => WorkerProcess.start({ file, writes: true }, events), {
      onIdle: () => this.#onOpened?.(),
      onProgress: ({ millis }) => {
        if (this.#isClosing && millis >= shutdownGrace) this.worker.stop({ thrown: "the database is closed" })
      },
      onExit: () => {
        if (this.#isRestoring) this.worker.stop({ thrown: "the SQLite process exited while it restored a snapshot" })
      },
      onCrash: (_call, _cause, restart) => fork(Effect.delay(Effect.sync(restart), restartDelay))
    })
  }

  /** Waits until the first process has opened the database or failed to. */
  readonly opened: Effect.Effect<void> = Effect.callback((resume) => {
    if (this.worker.isOpen || this.worker.failure !== undefined) return resume(Effect.void)
    this.#onOpened = () => {
      this.#onOpened = undefined
      resume(Effect.void)
    }
  })

  readonly call: Call<Database> = (name, ...args) =>
    statements.has(name) ? this.#runStatement(name, args) : this.#run(name, args)

  readonly close: Effect.Effect<void> = Effect.suspend(() => {
    this.#isClosing = true
    const closed = this.worker.isOpen ? Effect.exit(this.call("close")) : Effect.void
    return Effect.andThen(closed, this.worker.end)
  })

  #run<A>(name: NameIn<Database>, args: ReadonlyArray<unknown>): Effect.Effect<A> {
    return Effect.callback((resume) => {
      if (name === "beginRestore") this.#isRestoring = true
      this.worker.send(name, args, (response: CallResponse<A>) => {
        const isNotNeeded = name === "beginRestore" && "value" in response && response.value === false
        if (isNotNeeded || name === "finishRestore" || name === "apply") this.#isRestoring = false
        resume(effectOf(response))
      })
    })
  }

  #runStatement<A>(name: string, args: ReadonlyArray<unknown>): Effect.Effect<A> {
    return Effect.withFiber((fiber) =>
      Effect.callback<A>((resume) => {
        if (this.#isRestoring) return resume(Effect.die(new Error("this node is restoring a snapshot")))
        const timeout = timeoutIn(fiber, this.#timeout)
        const id = this.worker.send(name, args, (response: CallResponse<A>) => resume(effectOf(response)), timeout)
        return Effect.sync(() => this.worker.abandon(id))
      })
    )
  }
}

/** Starts a writer that is closed with the scope. */
export const open = Effect.fnUntraced(
  function*(file: string, timeout: number): Effect.fn.Return<Writer, StorageError, Scope> {
    const fork = yield* FiberSet.makeRuntime<never, void, never>()
    const writer = yield* Effect.acquireRelease(
      Effect.sync(() => new Writer(file, timeout, fork)),
      ({ close }) => close
    )
    yield* writer.opened
    const { failure } = writer.worker
    if (failure === undefined) return writer
    const reason = failure.isLocked === true
      ? new Locked({ path: file })
      : new Failed({ operation: "open", path: file, cause: new Error(failure.thrown) })
    return yield* new StorageError({ reason })
  }
)
