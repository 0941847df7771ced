/**
 * The thread of a database, so that SQLite never blocks the event loop.
 *
 * It answers the messages in order. After a transaction has failed it refuses all later ones, also those that were
 * already sent, because it is unknown what SQLite would do on a disk that has failed. A database that is open for
 * reading continues after an error.
 */
import { parentPort } from "node:worker_threads"
import { Connection } from "./connection.ts"
import { ReadOnlyView } from "./readOnlyView.ts"
import { type Refusal, refusalOf, type Rows, type Statement } from "./statements.ts"

export type Ask =
  | { readonly _tag: "Open"; readonly path: string; readonly mark: number }
  | { readonly _tag: "Look"; readonly path: string }
  | { readonly _tag: "Run"; readonly statements: ReadonlyArray<Statement> }
  | { readonly _tag: "Examine"; readonly most: number }
  | { readonly _tag: "MakeDurable"; readonly isUnchanged: boolean }
  | { readonly _tag: "Close" }

export type Answer =
  | { readonly _tag: "Done"; readonly rows: ReadonlyArray<Rows> }
  | { readonly _tag: "Refused"; readonly refusal: Refusal }

let path = ""
let database: Connection | ReadOnlyView | undefined
let refusal: Refusal | undefined

const carryOut = (ask: Ask): ReadonlyArray<Rows> => {
  switch (ask._tag) {
    case "Open":
    case "Look":
      refusal = undefined
      path = ask.path
      database = ask._tag === "Open" ? Connection.open(path, ask.mark) : new ReadOnlyView(path)
      return []
    case "Run":
      return database?.run(ask.statements) ?? []
    case "Examine":
      return database instanceof ReadOnlyView ? [database.examine(ask.most).map((fault) => ({ ...fault }))] : []
    case "MakeDurable":
      if (database instanceof Connection) database.makeDurable(ask.isUnchanged)
      return []
    case "Close":
      database?.close()
      database = undefined
      return []
  }
}

const answer = (ask: Ask): Answer => {
  if (refusal !== undefined && ask._tag === "Run") return { _tag: "Refused", refusal }
  try {
    return { _tag: "Done", rows: carryOut(ask) }
  } catch (cause) {
    const found = refusalOf(path, cause)
    if (!(database instanceof ReadOnlyView)) refusal = found
    return { _tag: "Refused", refusal: found }
  }
}

/** The buffers in an answer are transferred, not copied. */
const buffersIn = (said: Answer): Array<ArrayBuffer> =>
  said._tag === "Refused" ?
    [] :
    said.rows.flat().flatMap((row) =>
      Object.values(row).flatMap((value) =>
        value instanceof Uint8Array && value.buffer instanceof ArrayBuffer ? [value.buffer] : []
      )
    )

parentPort?.on("message", (ask: Ask) => {
  const said = answer(ask)
  parentPort?.postMessage(said, buffersIn(said))
})
