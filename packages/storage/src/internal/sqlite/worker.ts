/**
 * The worker thread that runs SQLite, so that it never blocks the event loop.
 *
 * Requests are handled in order. After a transaction fails, the worker rejects all queued and future transactions,
 * because SQLite's behaviour on a failed disk is unknown. A read-only database remains usable after an error.
 */
import { parentPort } from "node:worker_threads"
import { Connection } from "./connection.ts"
import { ReadOnlyView } from "./readOnlyView.ts"
import { type Failure, failureOf, type Rows, type Statement } from "./statements.ts"

export type WorkerRequest =
  | { readonly _tag: "Open"; readonly path: string; readonly applicationId: number }
  | { readonly _tag: "OpenReadOnly"; readonly path: string }
  | { readonly _tag: "Run"; readonly statements: ReadonlyArray<Statement> }
  | { readonly _tag: "Examine"; readonly limit: number }
  | { readonly _tag: "MakeDurable"; readonly preserveFiles: boolean }
  | { readonly _tag: "Close" }

export type WorkerResponse =
  | { readonly _tag: "Done"; readonly rows: ReadonlyArray<Rows> }
  | { readonly _tag: "Error"; readonly failure: Failure }

let path = ""
let database: Connection | ReadOnlyView | undefined
let failure: Failure | undefined

const execute = (request: WorkerRequest): ReadonlyArray<Rows> => {
  switch (request._tag) {
    case "Open":
    case "OpenReadOnly":
      failure = undefined
      path = request.path
      database = request._tag === "Open" ? Connection.open(path, request.applicationId) : new ReadOnlyView(path)
      return []
    case "Run":
      return database?.run(request.statements) ?? []
    case "Examine":
      return database instanceof ReadOnlyView
        ? [database.examine(request.limit).map((corruption) => ({ ...corruption }))]
        : []
    case "MakeDurable":
      if (database instanceof Connection) database.makeDurable(request.preserveFiles)
      return []
    case "Close":
      database?.close()
      database = undefined
      return []
  }
}

const respond = (request: WorkerRequest): WorkerResponse => {
  if (failure !== undefined && request._tag === "Run") return { _tag: "Error", failure }
  try {
    return { _tag: "Done", rows: execute(request) }
  } catch (cause) {
    const found = failureOf(path, cause)
    if (!(database instanceof ReadOnlyView)) failure = found
    return { _tag: "Error", failure: found }
  }
}

/** The buffers in a response, which are transferred rather than copied. */
const buffersIn = (response: WorkerResponse): Array<ArrayBuffer> =>
  response._tag === "Error" ?
    [] :
    response.rows.flat().flatMap((row) =>
      Object.values(row).flatMap((value) =>
        value instanceof Uint8Array && value.buffer instanceof ArrayBuffer ? [value.buffer] : []
      )
    )

parentPort?.on("message", (request: WorkerRequest) => {
  const response = respond(request)
  parentPort?.postMessage(response, buffersIn(response))
})
