/**
 * The worker thread entry point, which keeps SQLite off the application's event loop. A worker hosts either the
 * writable database or read connections, and handles calls in order. It does not import Effect, so that it starts fast.
 */
import { isBusy } from "@effect-raft/storage/LockFile"
import { DatabaseSync } from "node:sqlite"
import { parentPort, workerData } from "node:worker_threads"
import { Database } from "../database/database.ts"
import { busyTimeout, FileStore } from "../database/fileStore.ts"
import { ReadConnections } from "../database/readConnections.ts"
import { callByName } from "./callByName.ts"

export interface Role {
  readonly file: string
  readonly writes: boolean
}

export interface CallRequest {
  readonly id: number
  readonly name: string
  readonly args: ReadonlyArray<unknown>
}

/** The response to a call. The first response has ID 0 and reports whether the file was opened. */
export type CallResponse<A> =
  | { readonly id: number; readonly value: A }
  | { readonly id: number; readonly thrown: string; readonly isLocked?: boolean }

const make = ({ file, writes }: Role): Database | ReadConnections =>
  writes
    ? new Database(new FileStore(file))
    : new ReadConnections(() => new DatabaseSync(file, { readOnly: true, timeout: busyTimeout }))

/** Buffered responses are flushed after this many nanoseconds. */
const flushNanos = 1_000_000n

const respond = (responses: ReadonlyArray<CallResponse<unknown>>): void => parentPort?.postMessage(responses, [])

const failureOf = (id: number, error: unknown): CallResponse<never> => ({
  id,
  thrown: error instanceof Error ? error.message : String(error),
  isLocked: isBusy(error)
})

/**
 * Serves calls. After a node-local error in `apply`, such as a full disk, every call except `close` fails, so that the
 * database never skips a command.
 */
const serve = (target: Database | ReadConnections): void => {
  let broken: unknown
  /** Returns undefined if the response is asynchronous. */
  const handle = ({ args, id, name }: CallRequest): CallResponse<unknown> | undefined => {
    if (broken !== undefined && name !== "close") return failureOf(id, broken)
    try {
      const value = callByName(target, name, args)
      if (!(value instanceof Promise)) return { id, value }
      value.then((value) => respond([{ id, value }]), (error) => respond([failureOf(id, error)]))
      return undefined
    } catch (error) {
      if (name === "apply") broken = error
      return failureOf(id, error)
    }
  }
  parentPort?.on("message", (calls: ReadonlyArray<CallRequest>) => {
    let responses: Array<CallResponse<unknown>> = []
    let start = process.hrtime.bigint()
    for (const call of calls) {
      const response = handle(call)
      if (response !== undefined) responses.push(response)
      if (process.hrtime.bigint() - start < flushNanos) continue
      respond(responses)
      responses = []
      start = process.hrtime.bigint()
    }
    if (responses.length > 0) respond(responses)
  })
  respond([{ id: 0, value: undefined }])
}

try {
  serve(make(workerData))
} catch (error) {
  respond([failureOf(0, error)])
}
