/**
 * Runs in a thread of its own, so that SQLite never holds up the event loop of the program. It has either the database
 * that writes, or connections that read, and answers one call after the other. It starts quickly, because nothing here
 * imports Effect.
 */
import { isBusy } from "@effect-raft/storage/LockFile"
import { DatabaseSync } from "node:sqlite"
import { parentPort, workerData } from "node:worker_threads"
import { Database } from "../database/database.ts"
import { FileStore, patience } from "../database/fileStore.ts"
import { ReadConnections } from "../database/readConnections.ts"
import { callByName } from "./callByName.ts"

export interface Role {
  readonly file: string
  readonly writes: boolean
}

export interface Ask {
  readonly id: number
  readonly name: string
  readonly args: ReadonlyArray<unknown>
}

/** The answer to a call. The first answer has the number 0, and says whether the file could be opened. */
export type Answer<A> =
  | { readonly id: number; readonly value: A }
  | { readonly id: number; readonly thrown: string; readonly isLocked?: boolean }

const make = ({ file, writes }: Role): Database | ReadConnections =>
  writes
    ? new Database(new FileStore(file))
    : new ReadConnections(() => new DatabaseSync(file, { readOnly: true, timeout: patience }))

/** After so many nanoseconds, answers do not wait for those of further calls. */
const longest = 1_000_000n

const say = (answers: ReadonlyArray<Answer<unknown>>): void => parentPort?.postMessage(answers, [])

const failureOf = (id: number, error: unknown): Answer<never> => ({
  id,
  thrown: error instanceof Error ? error.message : String(error),
  isLocked: isBusy(error)
})

/**
 * After a command has failed on this machine alone, such as on a full disk, the database must not go on without it.
 */
const serve = (target: Database | ReadConnections): void => {
  let broken: unknown
  /** Undefined if the answer comes later. */
  const answerTo = ({ args, id, name }: Ask): Answer<unknown> | undefined => {
    if (broken !== undefined && name !== "close") return failureOf(id, broken)
    try {
      const value = callByName(target, name, args)
      if (!(value instanceof Promise)) return { id, value }
      value.then((value) => say([{ id, value }]), (error) => say([failureOf(id, error)]))
      return undefined
    } catch (error) {
      if (name === "apply") broken = error
      return failureOf(id, error)
    }
  }
  parentPort?.on("message", (asks: ReadonlyArray<Ask>) => {
    let answers: Array<Answer<unknown>> = []
    let begin = process.hrtime.bigint()
    for (const ask of asks) {
      const answer = answerTo(ask)
      if (answer !== undefined) answers.push(answer)
      if (process.hrtime.bigint() - begin < longest) continue
      say(answers)
      answers = []
      begin = process.hrtime.bigint()
    }
    if (answers.length > 0) say(answers)
  })
  say([{ id: 0, value: undefined }])
}

try {
  serve(make(workerData))
} catch (error) {
  say([failureOf(0, error)])
}
