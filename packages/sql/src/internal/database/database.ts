/**
 * The database of a node: the engine, the transactions that it tries, and copies of the whole.
 *
 * It runs in a thread of its own, or in the main thread if the database is in memory. So its functions take and return
 * what can be sent from one thread to another.
 */
import type { DatabaseSync } from "node:sqlite"
import { decode } from "../protocol/commandCodec.ts"
import { type PackedCommands, unpack } from "../protocol/packedCommands.ts"
import type { Outcome, Reply, Request } from "../protocol/statement.ts"
import type { Sampled } from "./appliedIndex.ts"
import { type Entry, Executor, type Next, type Sent } from "./executor.ts"
import { type Conversation, Lost, OpenTransaction } from "./openTransaction.ts"
import type { Copy, Store, Successor } from "./store.ts"

/** Commands as they are in the log. */
export interface Batch extends PackedCommands {
  readonly terms: ReadonlyArray<number>
  readonly indexes: ReadonlyArray<number>
  /** The time of the cluster at each command. */
  readonly times: ReadonlyArray<number>
}

/** What has become of an entry. */
export type Result =
  | Reply
  /** The database contained it already. */
  | { readonly known: true }
  /** The bytes are no command. */
  | { readonly broken: string }
  /** A later release has written it. It is the last result. */
  | { readonly unsupported: true }

export interface Applied {
  readonly results: ReadonlyArray<Result>
  readonly tables: ReadonlyArray<string>
  /** The last sample of the content, to compare it with other nodes. Absent if the database is ahead of the batch. */
  readonly sampled: Sampled | undefined
}

/** What becomes of commands if they stand one after the other, right behind the command with the index `base`. */
export interface Foretold {
  readonly base: number
  readonly replies: ReadonlyArray<Reply>
}

export type Tried = Next & { readonly base: number } | { readonly lost: string }

/** No disk has this number. */
const given = -1

export class Database {
  readonly #home: Store
  #engine: Executor
  #database: DatabaseSync
  readonly #trials = new Map<number, OpenTransaction>()
  #successor: Successor | undefined
  /** Whether commands were applied since the database was opened. */
  #hasApplied = false

  constructor(home: Store) {
    this.#home = home
    this.#database = home.open()
    this.#engine = new Executor(this.#database)
  }

  /**
   * Binds the database to the disk with the log. The content of one that belongs to another log is deleted. Returns
   * whether the database has content afterwards.
   */
  belongTo(log: number): boolean {
    const { place } = this.#engine
    if (place.log !== log && place.index > 0) {
      this.#database.close()
      this.#home.remove()
      this.#open()
    }
    this.#engine.place.log = log
    return this.#engine.place.index > 0
  }

  /** Lets the next start delete the content, because it is not that of the other members. */
  giveUp(): void {
    this.#engine.settle()
    this.#engine.place.log = given
  }

  apply(batch: Batch): Applied {
    const { indexes, terms, times } = batch
    const results: Array<Result> = []
    const entries: Array<Entry> = []
    const places: Array<number> = []
    for (const [at, bytes] of unpack(batch).entries()) {
      const index = indexes[at] ?? 0
      const command = index <= this.#engine.place.index ? { known: true } as const : commandIn(bytes)
      results.push("steps" in command ? { answers: [] } : command)
      if ("unsupported" in command) break
      if (!("steps" in command)) continue
      entries.push({ term: terms[at] ?? 0, index, now: times[at] ?? 0, command, bytes })
      places.push(at)
    }
    if (entries.length > 0) this.#hasApplied = true
    const { replies, tables } = this.#engine.apply(entries)
    replies.forEach((reply, at) => results[places[at] ?? 0] = reply)
    const { place } = this.#engine
    return { results, tables, sampled: place.index === indexes.at(-1) ? place.sampled : undefined }
  }

  /** Finds out what becomes of commands that are on their way into the log. Undefined if that is not certain. */
  rehearse(packed: PackedCommands): Foretold | undefined {
    const sent: Array<Sent> = []
    for (const bytes of unpack(packed)) {
      const command = commandIn(bytes)
      if (!("steps" in command)) return undefined
      sent.push({ command, bytes })
    }
    const replies = this.#engine.rehearse(sent)
    return replies && { base: this.#engine.place.index, replies }
  }

  read(request: Request): Outcome {
    return this.#engine.read(request)
  }

  /**
   * Runs the next statement of a transaction. `known` has what was said before, if this node has not heard it. The
   * transactions in `over` have ended. If they have written, their commands are what counts.
   */
  next(id: number, known: Conversation | undefined, request: Request, over: ReadonlyArray<number> = []): Tried {
    for (const each of over) this.#trials.delete(each)
    const trial = this.#trialOf(id, known)
    try {
      const tried = this.#engine.next(trial, request)
      return { ...tried, base: trial.base }
    } catch (error) {
      return lostIn(error)
    }
  }

  /** Finds out whether the program would still see the same. Returns the statement with another answer. */
  check(id: number, known: Conversation | undefined): { readonly lost: string } | undefined {
    try {
      this.#engine.resume(this.#trialOf(id, known))
      return undefined
    } catch (error) {
      return lostIn(error)
    }
  }

  /** Keeps the database as it is now, for a copy. Returns the head of the snapshot and a number for `copy`. */
  pin(): { readonly term: number; readonly index: number; readonly pin: number } {
    this.#engine.settle()
    return { ...this.#engine.place.now, pin: this.#home.pin(this.#database) }
  }

  copy(pin: number): Copy | Promise<Copy> {
    return this.#home.copy(pin)
  }

  unpin(pin: number): void {
    this.#home.unpin(pin)
  }

  /**
   * Prepares to replace the database. Returns false for a node that starts, and whose database already contains
   * everything up to `index`.
   */
  beginRestore(index: number): boolean {
    if (!this.#hasApplied && index <= this.#engine.place.index) return false
    this.#successor?.discard()
    this.#successor = this.#home.successor()
    return true
  }

  writeRestore(piece: Uint8Array): void {
    this.#successor?.write(piece)
  }

  /** Puts the restored database in the place of the other one. Returns its tables. */
  finishRestore(): ReadonlyArray<string> {
    const { log } = this.#engine.place
    this.#engine.settle()
    this.#successor?.finish()
    this.#successor = undefined
    this.#database.close()
    this.#open()
    if (log !== null) this.#engine.place.log = log
    return this.#database.prepare("SELECT name FROM sqlite_schema WHERE type = 'table'").all().map(({ name }) =>
      `${name}`
    )
  }

  close(): void {
    this.#engine.settle()
    this.#successor?.discard()
    this.#database.close()
    this.#home.close()
  }

  #open(): void {
    this.#database = this.#home.open()
    this.#engine = new Executor(this.#database)
  }

  #trialOf(id: number, known: Conversation | undefined): OpenTransaction {
    const trial = this.#trials.get(id) ??
      new OpenTransaction(known ?? { steps: [], base: 0, ignoresForeignKeys: false })
    this.#trials.set(id, trial)
    return trial
  }
}

const commandIn = (
  bytes: Uint8Array
): Entry["command"] | Extract<Result, { broken: string } | { unsupported: true }> => {
  try {
    return decode(bytes) ?? { unsupported: true }
  } catch (error) {
    return { broken: String(error) }
  }
}

const lostIn = (error: unknown): { readonly lost: string } => {
  if (error instanceof Lost) return { lost: error.question }
  throw error
}
