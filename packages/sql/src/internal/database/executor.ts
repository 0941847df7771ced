/**
 * Applies commands at their place in the log, and tries transactions that are not there yet.
 *
 * There is one connection that writes. What a transaction has tried is in it as long as nothing else needs it. Then it
 * is rolled back, and tried again with the transaction's next statement. That finds out at the same time whether the
 * program would still see what it has seen.
 *
 * Commands that are on their way to the log can be rehearsed: the engine runs them early, and tells their replies. It
 * keeps that work if the log brings just these commands next, and rolls it back otherwise.
 *
 * Many commands are one transaction of SQLite. Where a batch ends makes no difference.
 */
import { Buffer } from "node:buffer"
import type { DatabaseSync } from "node:sqlite"
import { ownTable } from "../determinism/authorizer.ts"
import { ContentSample } from "../divergence/contentSample.ts"
import { kindOf } from "../parsing/statementKind.ts"
import { digest } from "../protocol/resultDigest.ts"
import type { Answer, Command, Outcome, Reply, Request, Step } from "../protocol/statement.ts"
import { AppliedIndex, secondOf } from "./appliedIndex.ts"
import { defersWork } from "./catalog.ts"
import { Lost, type OpenTransaction, questionOf } from "./openTransaction.ts"
import { SqliteConnection } from "./sqliteConnection.ts"

/** A command, and what it is in the log. */
export interface Sent {
  readonly command: Command
  readonly bytes: Uint8Array
}

export interface Entry extends Sent {
  readonly term: number
  readonly index: number
  /** The time of the cluster, in milliseconds. */
  readonly now: number
}

export interface Applied {
  readonly replies: ReadonlyArray<Reply>
  /** The tables that may have changed. */
  readonly tables: ReadonlyArray<string>
}

/** What became of the next statement of a transaction. */
export interface Next {
  readonly outcome: Outcome
  readonly saw: string
  /** Whether the statement has ended the transaction. */
  readonly isOver: boolean
  /** Whether the transaction is sure to happen as it is, unless another command comes first. */
  readonly isFinal: boolean
}

/**
 * A command that changes the schema has a transaction of SQLite of its own, so that the next one finds the same plans
 * on all nodes. To know it from the text saves the commands before it from being applied twice.
 */
const needsOwn = ({ ignoresForeignKeys, steps }: Command): boolean =>
  ignoresForeignKeys || steps.some(({ sql }) => kindOf(sql) === "schema")

const nothing = new Uint8Array()

/** Programs cannot name this savepoint. */
const beforeTrial = `${ownTable}_trial`

const needsTransaction: Reply = { refusal: { errcode: 1, message: "a savepoint needs a transaction around it" } }

export class Executor {
  readonly #connection: SqliteConnection
  readonly place: AppliedIndex
  readonly #sample: ContentSample
  /** The last entry that may have changed something. */
  #changed: number
  /** Whether SQLite leaves work to the end of its transaction. Then each command needs one of its own. */
  #defersWork: boolean
  /** What SQLite's open transaction has: a transaction of a program, or commands before their entries. */
  #tried: OpenTransaction | undefined
  #rehearsed: { readonly sent: ReadonlyArray<Sent>; readonly replies: ReadonlyArray<Reply> } | undefined

  constructor(database: DatabaseSync) {
    this.#connection = new SqliteConnection(database)
    this.place = new AppliedIndex(this.#connection)
    this.#sample = new ContentSample(this.#connection)
    this.#changed = this.place.index
    this.#defersWork = defersWork(database)
  }

  get #isTransaction(): boolean {
    return this.#connection.database.isTransaction
  }

  /** Answers a question, if no other connection can. */
  read(request: Request): Outcome {
    this.settle()
    return this.#connection.run(request, "query")
  }

  // ---- transactions that are not in the log yet ----

  /** Takes back what was tried or rehearsed. */
  settle(): void {
    const trial = this.#tried
    this.#tried = undefined
    this.#rehearsed = undefined
    if (this.#isTransaction) this.#connection.control("ROLLBACK")
    this.#connection.restorePlans()
    if (trial?.ignoresForeignKeys === true) this.#connection.control("PRAGMA foreign_keys = ON")
  }

  /** Tries everything that the transaction has done. Throws `Lost` if the program would have seen something else. */
  resume(trial: OpenTransaction): void {
    const { index } = this.place
    // Quicker: it is still there. After some errors, such as a full disk, SQLite has rolled back by itself.
    if (this.#tried === trial && trial.base === index && this.#isTransaction) return
    try {
      this.#begin(trial)
    } catch (error) {
      // What is there of it must not be taken for all of it.
      this.settle()
      throw error
    }
    trial.base = index
  }

  #begin(trial: OpenTransaction): void {
    this.#makeRoom(trial)
    this.#tried = trial
    this.#connection.touched = new Set()
    this.place.mark()
    // The answers may come from a node that is ahead of this one.
    const isSame = trial.base >= this.#changed && trial.base <= this.place.index
    for (const step of trial.steps) {
      if (isSame && kindOf(step.sql) === "read") continue // Quicker: the answer is known.
      const outcome = this.#connection.run(step, "log")
      if (!isSame && digest(outcome) !== step.saw) throw new Lost(questionOf(step))
    }
  }

  /** Takes back what was tried before. Transactions that take turns share one of SQLite. */
  #makeRoom(trial: OpenTransaction): void {
    const { ignoresForeignKeys } = trial
    // Quicker: SQLite keeps its locks and its pages, so this takes a third as long as to begin anew.
    if (this.#isPlain && !ignoresForeignKeys) return this.#connection.control(`ROLLBACK TO ${beforeTrial}`)
    this.settle()
    // If what follows fails, `settle` must know of the setting.
    this.#tried = trial
    if (ignoresForeignKeys) this.#connection.control("PRAGMA foreign_keys = OFF")
    this.#connection.control("BEGIN")
    this.#connection.control(`SAVEPOINT ${beforeTrial}`)
  }

  /** Runs the next statement of a transaction. Some statements end the transaction, such as `INSERT OR ROLLBACK`. */
  next(trial: OpenTransaction, request: Request): Next {
    this.resume(trial)
    const outcome = this.#connection.run(request, "log")
    const saw = digest(outcome)
    trial.steps.push({ ...request, saw })
    return { outcome, saw, isOver: !this.#isTransaction, isFinal: this.#isFinal }
  }

  /** Whether a transaction is being tried that has changed nothing but rows. */
  get #isPlain(): boolean {
    return this.#isTransaction && !this.#connection.hasChangedPlans && this.#tried?.ignoresForeignKeys === false
  }

  get #isFinal(): boolean {
    return this.#isPlain && !this.#defersWork
  }

  /**
   * Carries out commands as if they were the next entries, and keeps that until something else needs the connection.
   * Returns undefined if their replies are not certain.
   */
  rehearse(sent: ReadonlyArray<Sent>): ReadonlyArray<Reply> | undefined {
    const { index } = this.place
    // A program has seen entries that this node does not have yet.
    if (sent.some(({ command }) => command.base > index)) return undefined
    this.settle()
    this.#connection.touched = new Set()
    const before = this.#changed
    try {
      const replies = this.#together(sent, ({ command }) => {
        this.place.mark()
        return this.#carryOutAt(index + 1, command)
      })
      this.#rehearsed = replies && { sent, replies }
      return replies
    } finally {
      this.#changed = before
      if (this.#rehearsed === undefined) this.settle()
    }
  }

  // ---- the log ----

  /** Applies the entries in order. Those that the database already contains must not be among them. */
  apply(entries: ReadonlyArray<Entry>): Applied {
    const tried = this.#takeOver(entries)
    if (tried.length === 0) {
      this.settle()
      this.#connection.touched = new Set()
    }
    const others = entries.slice(tried.length)
    // Quicker: without entries SQLite would commit nothing.
    const together = others.length === 0 ? [] : this.#together(others, (entry) => this.#one(entry))
    if (this.#isTransaction) this.#connection.control("COMMIT")
    const replies = together ?? others.map((entry) => this.#alone(entry))
    return { replies: [...tried, ...replies], tables: [...this.#connection.touched] }
  }

  /**
   * Commits what was tried or rehearsed last, if the first entries do the same on the same state. That saves running
   * their statements again. Returns the replies to these entries; without any, nothing has happened.
   */
  #takeOver(entries: ReadonlyArray<Entry>): ReadonlyArray<Reply> {
    const replies = this.#repliesAhead(entries)
    const last = entries[replies.length - 1]
    // A sample is one of the state before a command.
    if (last === undefined || secondOf(last.now) > this.place.sampled.second) return []
    this.place.move({ term: last.term, index: last.index })
    this.#connection.control("COMMIT")
    this.#tried = undefined
    this.#rehearsed = undefined
    this.#changed = entries[replies.findLastIndex((reply) => !("lost" in reply))]?.index ?? this.#changed
    return replies
  }

  /** The replies to the first entries, if SQLite's open transaction has just what they do. */
  #repliesAhead(entries: ReadonlyArray<Entry>): ReadonlyArray<Reply> {
    const [first] = entries
    if (first !== undefined && this.#isFinal && this.#tried?.is(first.command) === true) return [{ answers: [] }]
    const { replies = [], sent = [] } = this.#rehearsed ?? {}
    const isNext = ({ bytes }: Sent, place: number) => Buffer.compare(bytes, entries[place]?.bytes ?? nothing) === 0
    return sent.every(isNext) ? replies : []
  }

  /**
   * Carries out commands in one transaction of SQLite, which stays open. Undefined if that cannot be, and then nothing
   * has happened.
   */
  #together<A extends Sent>(all: ReadonlyArray<A>, carryOut: (each: A) => Reply): ReadonlyArray<Reply> | undefined {
    if (this.#defersWork || all.some(({ command }) => needsOwn(command))) return undefined
    const before = this.#changed
    this.#connection.control("BEGIN IMMEDIATE")
    const replies: Array<Reply> = []
    for (const each of all) {
      replies.push(carryOut(each))
      // A statement like INSERT OR ROLLBACK has taken back the commands before it as well. One that writes statistics
      // changes the plans of those behind it.
      if (this.#isTransaction && !this.#connection.hasChangedPlans) continue
      this.settle()
      this.#changed = before
      return undefined
    }
    return replies
  }

  /** Applies an entry in a transaction of SQLite of its own. */
  #alone(entry: Entry): Reply {
    const { ignoresForeignKeys } = entry.command
    if (ignoresForeignKeys) this.#connection.control("PRAGMA foreign_keys = OFF")
    this.#connection.control("BEGIN IMMEDIATE")
    const reply = this.#one(entry)
    const refused = this.#isTransaction ? this.#connection.commit() : reply
    if (this.#isTransaction) this.#connection.control("ROLLBACK")
    const { hasChangedPlans } = this.#connection
    this.#connection.restorePlans()
    if (ignoresForeignKeys) this.#connection.control("PRAGMA foreign_keys = ON")
    // What was taken back has taken the place in the log with it.
    if (refused !== undefined) this.place.mark()
    // Quicker: to look through 800 tables takes four times as long as an insert.
    if (hasChangedPlans) this.#defersWork = defersWork(this.#connection.database)
    return refused ?? reply
  }

  #one({ command, index, now, term }: Entry): Reply {
    const second = secondOf(now)
    if (second > this.place.sampled.second) this.place.sampled = { second, hash: this.#sample.take(second) }
    // This also makes last_insert_rowid() and changes() the same on all nodes.
    this.place.move({ term, index })
    return this.#carryOutAt(index, command)
  }

  #carryOutAt(index: number, command: Command): Reply {
    const reply = this.#carryOut(command)
    if (!("lost" in reply)) this.#changed = index
    return reply
  }

  #carryOut({ base, steps }: Command): Reply {
    const [first] = steps
    if (first === undefined) return { answers: [] }
    if (steps.length > 1 || first.saw !== undefined) return this.#whole(base, steps)
    if (kindOf(first.sql) === "savepoint") return needsTransaction
    const outcome = this.#connection.run(first, "log")
    return "refusal" in outcome ? outcome : { answers: [outcome] }
  }

  /** Carries out all statements or none. */
  #whole(base: number, steps: ReadonlyArray<Step>): Reply {
    this.#connection.control(`SAVEPOINT ${ownTable}`)
    const isSame = base >= this.#changed
    const answers: Array<Answer> = []
    for (const step of steps) {
      if (isSame && step.saw !== undefined && kindOf(step.sql) === "read") continue
      const reply = this.#step(step, isSame)
      if ("rows" in reply) {
        if (step.saw === undefined) answers.push(reply)
        continue
      }
      if (this.#isTransaction) {
        this.#connection.control(`ROLLBACK TO ${ownTable}`)
        this.#connection.control(`RELEASE ${ownTable}`)
      }
      return reply
    }
    if (this.#isTransaction) this.#connection.control(`RELEASE ${ownTable}`)
    return { answers }
  }

  /** Carries out a statement. The program may have seen that it fails, and have gone on. */
  #step(step: Step, isSame: boolean): Outcome | { readonly lost: string } {
    const outcome = this.#connection.run(step, "log")
    if (step.saw === undefined) return outcome
    return isSame || digest(outcome) === step.saw ? { rows: [] } : { lost: questionOf(step) }
  }
}
