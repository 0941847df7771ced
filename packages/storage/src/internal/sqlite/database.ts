/**
 * An Effect interface to a SQLite database in a worker thread. Transactions run serially, in call order. After one
 * fails, all later ones fail too.
 *
 * `Databases` is a `Context.Reference` so that tests can substitute a full or failing database.
 */
import * as Bytes from "effect-raft/shared/Bytes"
import { Corrupt, Failed, Locked, StorageError } from "effect-raft/Storage"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { Worker } from "node:worker_threads"
import type { Corruption } from "./databaseFiles.ts"
import type { Failure, Rows, Statement as WorkerStatement, Value } from "./statements.ts"
import type { WorkerRequest, WorkerResponse } from "./worker.ts"
import { workerScript } from "./workerScript.ts"

/** A statement whose blobs are lists of chunks. The chunks are copied once, and the caller retains ownership. */
export interface Statement extends Omit<WorkerStatement, "values"> {
  readonly values: ReadonlyArray<Exclude<Value, Uint8Array> | ReadonlyArray<Uint8Array>>
}

export interface Database {
  readonly path: string
  /** Runs the statements in one transaction, which is durable when it succeeds. Returns the rows of each statement. */
  readonly run: (
    operation: string,
    statements: ReadonlyArray<Statement>
  ) => Effect.Effect<ReadonlyArray<Rows>, StorageError>
}

/** A database that this process has locked. */
export interface LockedDatabase extends Database {
  /**
   * Fsyncs the transactions that an earlier process may have left in the page cache. `preserveFiles` skips the
   * checkpoint, so that the file contents do not change.
   */
  readonly makeDurable: (preserveFiles: boolean) => Effect.Effect<void, StorageError>
}

/** A read-only, point-in-time view of a database. Statements that write fail. */
export interface View extends Database {
  /** Checks the WAL file and every database page, and returns the first corruptions found. */
  readonly examine: Effect.Effect<ReadonlyArray<Corruption>, StorageError>
}

export interface Databases {
  /** Opens or creates the database at `path` and locks it until the scope closes. Checks its `applicationId`. */
  readonly open: (path: string, applicationId: number) => Effect.Effect<LockedDatabase, StorageError, Scope.Scope>
  /** Opens the database at `path` read-only until the scope closes, even if a node has locked it. */
  readonly openReadOnly: (path: string) => Effect.Effect<View, StorageError, Scope.Scope>
}

const errorOf = (operation: string, { _tag, detail, offset, path }: Failure): StorageError => {
  switch (_tag) {
    case "Locked":
      return new StorageError({ reason: new Locked({ path }) })
    case "Corrupt":
      return new StorageError({ reason: new Corrupt({ path, offset, detail }) })
    case "Failed":
      return new StorageError({ reason: new Failed({ operation, path, cause: new Error(detail) }) })
  }
}

/** The maximum number of corrupt pages to report. */
const maxCorruptPages = 10

/** A worker thread that hosts one database at a time. */
export class Thread {
  readonly #worker = new Worker(workerScript, { eval: typeof workerScript === "string" })
  /** Callbacks of the pending requests, oldest first. */
  readonly #pending: Array<(response: WorkerResponse) => void> = []
  #path = ""
  /** The error for all requests after the thread has exited. */
  #exitError: Failure | undefined

  constructor() {
    this.#worker.on("message", (response: WorkerResponse) => this.#onResponse(response))
    this.#worker.on("error", (cause) => this.#onExit(String(cause)))
    this.#worker.on("exit", () => this.#onExit("the worker thread exited"))
  }

  open(path: string, applicationId: number): Effect.Effect<LockedDatabase, StorageError> {
    return Effect.suspend(() => {
      const database: LockedDatabase = {
        ...this.#database(path),
        makeDurable: (preserveFiles) => Effect.asVoid(this.#request("sync", { _tag: "MakeDurable", preserveFiles }))
      }
      return Effect.as(this.#request("open", { _tag: "Open", path, applicationId }), database)
    })
  }

  openReadOnly(path: string): Effect.Effect<View, StorageError> {
    const examine = Effect.map(
      this.#request("read", { _tag: "Examine", limit: maxCorruptPages }),
      ([rows = []]) =>
        rows.map((row) => ({
          path: String(row["path"]),
          offset: Number(row["offset"]),
          detail: String(row["detail"])
        }))
    )
    return Effect.suspend(() => {
      const { run } = this.#database(path)
      const view: View = { path, run: (_, statements) => run("read", statements), examine }
      return Effect.as(this.#request("open", { _tag: "OpenReadOnly", path }), view)
    })
  }

  readonly close: Effect.Effect<void> = Effect.suspend(() => Effect.ignore(this.#request("close", { _tag: "Close" })))

  readonly end: Effect.Effect<void> = Effect.promise(() => this.#worker.terminate())

  #database(path: string): Database {
    this.#path = path
    return { path, run: (operation, statements) => this.#run(operation, statements) }
  }

  #run(operation: string, statements: ReadonlyArray<Statement>): Effect.Effect<ReadonlyArray<Rows>, StorageError> {
    return Effect.suspend(() => {
      const buffers: Array<ArrayBuffer> = []
      const sent = statements.map((statement) => ({ ...statement, values: valuesOf(statement, buffers) }))
      return this.#request(operation, { _tag: "Run", statements: sent }, buffers)
    })
  }

  #request(operation: string, request: WorkerRequest, buffers: ReadonlyArray<ArrayBuffer> = []) {
    return Effect.uninterruptible(Effect.callback<ReadonlyArray<Rows>, StorageError>((resume) => {
      if (this.#exitError !== undefined) return resume(Effect.fail(errorOf(operation, this.#exitError)))
      // The thread keeps the process alive only while a call is in flight.
      this.#worker.ref()
      this.#pending.push((response) =>
        resume(
          response._tag === "Done" ? Effect.succeed(response.rows) : Effect.fail(errorOf(operation, response.failure))
        )
      )
      this.#worker.postMessage(request, buffers)
    }))
  }

  #onResponse(response: WorkerResponse): void {
    const resume = this.#pending.shift()
    // Unref before resuming, because the caller may synchronously send another request.
    if (this.#pending.length === 0) this.#worker.unref()
    resume?.(response)
  }

  /** Fails all pending requests, which would otherwise hang. */
  #onExit(detail: string): void {
    const failure: Failure = { _tag: "Failed", path: this.#path, offset: 0, detail }
    this.#exitError = failure
    for (const resume of this.#pending.splice(0)) resume({ _tag: "Error", failure })
  }
}

/** Prepares a statement's values for the worker. Blobs are copied into buffers that are then transferred. */
const valuesOf = ({ values }: Statement, buffers: Array<ArrayBuffer>): ReadonlyArray<Value> =>
  values.map((value) => {
    if (typeof value !== "object" || value === null) return value
    const bytes = Bytes.concat(value)
    buffers.push(bytes.buffer)
    return bytes
  })

const startThread = Effect.acquireRelease(Effect.sync(() => new Thread()), (thread) => thread.end)

/** Opens each database in its own thread. */
export const inThreads = (thread: Effect.Effect<Thread, never, Scope.Scope>): Databases => {
  const within = <A>(open: (thread: Thread) => Effect.Effect<A, StorageError>) =>
    Effect.flatMap(thread, (each) => Effect.acquireRelease(open(each), () => each.close))
  return {
    open: (path, applicationId) => within((each) => each.open(path, applicationId)),
    openReadOnly: (path) => within((each) => each.openReadOnly(path))
  }
}

export const Databases = Context.Reference<Databases>("@effect-raft/storage/Databases", {
  defaultValue: () => inThreads(startThread)
})
