/**
 * An SQLite database in its own thread, as Effects. Transactions run one after the other, in the order of the calls.
 * After one has failed, all others fail too.
 *
 * `Databases` is a reference, so that tests can replace the database with a full or broken one.
 */
import { Corrupt, Failed, Locked, StorageError } from "effect-raft/Storage"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { extname } from "node:path"
import { Worker } from "node:worker_threads"
import type { Fault } from "./databaseFiles.ts"
import type { Refusal, Rows, Statement as Sent, Value } from "./statements.ts"
import type { Answer, Ask } from "./worker.ts"

/** Bytes are given in pieces and copied once. The caller keeps them. */
export interface Statement extends Omit<Sent, "values"> {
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
  /** Makes everything durable that was read from it. With `isUnchanged`, its files keep their contents. */
  readonly makeDurable: (isUnchanged: boolean) => Effect.Effect<void, StorageError>
}

/** A database as it was when it was opened for reading. Statements that change something fail. */
export interface View extends Database {
  /** Reads all pages and returns the first faults of the journal and of the pages. */
  readonly examine: Effect.Effect<ReadonlyArray<Fault>, StorageError>
}

export interface Databases {
  /** Opens and locks the database at `path` until the scope closes, or creates it. `mark` identifies our databases. */
  readonly open: (path: string, mark: number) => Effect.Effect<LockedDatabase, StorageError, Scope.Scope>
  /** Opens the database at `path` for reading until the scope closes, also if a node has locked it. */
  readonly look: (path: string) => Effect.Effect<View, StorageError, Scope.Scope>
}

const errorOf = (operation: string, { _tag, detail, offset, path }: Refusal): StorageError => {
  switch (_tag) {
    case "Locked":
      return new StorageError({ reason: new Locked({ path }) })
    case "Corrupt":
      return new StorageError({ reason: new Corrupt({ path, offset, detail }) })
    case "Failed":
      return new StorageError({ reason: new Failed({ operation, path, cause: new Error(detail) }) })
  }
}

/** The maximum number of reported faults of the pages. */
const maxFaults = 10

/** A thread with one database at a time. */
export class Thread {
  // The sources run as TypeScript, the published package as JavaScript. Both files have the same extension.
  readonly #worker = new Worker(new URL(`./worker${extname(import.meta.url)}`, import.meta.url))
  /** The callers that wait for an answer, longest first. */
  readonly #waiting: Array<(answer: Answer) => void> = []
  #path = ""
  /** Why the thread answers no more, after it has ended. */
  #ended: Refusal | undefined

  constructor() {
    this.#worker.on("message", (answer: Answer) => this.#hear(answer))
    this.#worker.on("error", (cause) => this.#end(String(cause)))
    this.#worker.on("exit", () => this.#end("its thread has ended"))
  }

  open(path: string, mark: number): Effect.Effect<LockedDatabase, StorageError> {
    return Effect.suspend(() => {
      const database: LockedDatabase = {
        ...this.#database(path),
        makeDurable: (isUnchanged) => Effect.asVoid(this.#ask("sync", { _tag: "MakeDurable", isUnchanged }))
      }
      return Effect.as(this.#ask("open", { _tag: "Open", path, mark }), database)
    })
  }

  look(path: string): Effect.Effect<View, StorageError> {
    const examine = Effect.map(
      this.#ask("read", { _tag: "Examine", most: maxFaults }),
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
      return Effect.as(this.#ask("open", { _tag: "Look", path }), view)
    })
  }

  readonly close: Effect.Effect<void> = Effect.suspend(() => Effect.ignore(this.#ask("close", { _tag: "Close" })))

  readonly end: Effect.Effect<void> = Effect.promise(() => this.#worker.terminate())

  #database(path: string): Database {
    this.#path = path
    return { path, run: (operation, statements) => this.#run(operation, statements) }
  }

  #run(operation: string, statements: ReadonlyArray<Statement>): Effect.Effect<ReadonlyArray<Rows>, StorageError> {
    return Effect.suspend(() => {
      const buffers: Array<ArrayBuffer> = []
      const sent = statements.map((statement) => ({ ...statement, values: valuesOf(statement, buffers) }))
      return this.#ask(operation, { _tag: "Run", statements: sent }, buffers)
    })
  }

  #ask(operation: string, ask: Ask, buffers: ReadonlyArray<ArrayBuffer> = []) {
    return Effect.uninterruptible(Effect.callback<ReadonlyArray<Rows>, StorageError>((resume) => {
      if (this.#ended !== undefined) return resume(Effect.fail(errorOf(operation, this.#ended)))
      // The thread keeps the process alive only while a call is running, like an open file.
      this.#worker.ref()
      this.#waiting.push((answer) =>
        resume(answer._tag === "Done" ? Effect.succeed(answer.rows) : Effect.fail(errorOf(operation, answer.refusal)))
      )
      this.#worker.postMessage(ask, buffers)
    }))
  }

  #hear(answer: Answer): void {
    const resume = this.#waiting.shift()
    // The caller may continue at once with another call.
    if (this.#waiting.length === 0) this.#worker.unref()
    resume?.(answer)
  }

  /** All waiting callers must be told, or they would wait forever. */
  #end(detail: string): void {
    const refusal: Refusal = { _tag: "Failed", path: this.#path, offset: 0, detail }
    this.#ended = refusal
    for (const resume of this.#waiting.splice(0)) resume({ _tag: "Refused", refusal })
  }
}

/** Prepares the values of a statement for the other thread. Bytes are copied into buffers that are then transferred. */
const valuesOf = ({ values }: Statement, buffers: Array<ArrayBuffer>): ReadonlyArray<Value> =>
  values.map((value) => {
    if (typeof value !== "object" || value === null) return value
    const bytes = new Uint8Array(value.reduce((size, piece) => size + piece.length, 0))
    let at = 0
    for (const piece of value) {
      bytes.set(piece, at)
      at += piece.length
    }
    buffers.push(bytes.buffer)
    return bytes
  })

const started = Effect.acquireRelease(Effect.sync(() => new Thread()), ({ end }) => end)

/** Opens each database in a thread of its own. */
export const inThreads = (thread: Effect.Effect<Thread, never, Scope.Scope>): Databases => {
  const within = <A>(open: (thread: Thread) => Effect.Effect<A, StorageError>) =>
    Effect.flatMap(thread, (each) => Effect.acquireRelease(open(each), () => each.close))
  return {
    open: (path, mark) => within((each) => each.open(path, mark)),
    look: (path) => within((each) => each.look(path))
  }
}

export const Databases = Context.Reference<Databases>("@effect-raft/storage/Databases", {
  defaultValue: () => inThreads(started)
})
