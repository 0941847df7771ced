/**
 * Applies committed commands, and executes optimistic transactions that are not in the log yet.
 *
 * There is one write connection. An open transaction's changes stay in it until something else needs the connection.
 * They are then rolled back, and replayed before the transaction's next statement. The replay also validates that the
 * earlier results are unchanged. If the log delivers the open transaction next, its changes are committed as they are.
 *
 * Many commands share one SQLite transaction. Results do not depend on batch boundaries.
 */
import type { DatabaseSync } from "node:sqlite"
import {
  Conflict,
  describeStatement,
  type Executed,
  type OpenTransaction,
  predecessorFailed
} from "../../statements/openTransaction.ts"
import { versionOf } from "../../statements/protocol/commandCodec.ts"
import { denied } from "../../statements/protocol/rejections.ts"
import { digestOfStep, isLazy } from "../../statements/protocol/resultDigest.ts"
import type {
  Command,
  ControlCommand,
  FormatVersion,
  LogCommand,
  Outcome,
  Rejection,
  Reply,
  Request,
  ResultSet,
  Step
} from "../../statements/protocol/statement.ts"
import { rejectionAt } from "../../statements/protocol/statementLabel.ts"
import { ownTable } from "../determinism/authorizer.ts"
import { isConstraintError, isFull, noRowIdLeft } from "../determinism/errorClassification.ts"
import { ContentSample } from "../hashes/contentSample.ts"
import { OutcomeHash } from "../hashes/outcomeHash.ts"
import { RowHash } from "../hashes/rowHash.ts"
import { WrittenRows } from "../hashes/writtenRows.ts"
import { runChecked } from "../legacy/format4/writtenRows.ts"
import { explainsWrite } from "../semantics/textRules.ts"
import * as FormattedReads from "../versions/formattedReads.ts"
import { UpgradeAttempts } from "../versions/upgradeAttempts.ts"
import { isInTransition } from "../versions/versionRecord.ts"
import { AppliedIndex, secondOf } from "./appliedIndex.ts"
import { needsOwnTransaction } from "./batching.ts"
import { defersWork } from "./catalog.ts"
import { cancelled, CommitTable } from "./commitTable.ts"
import { maxResultBytes, memoryOfRows, ResultTooLarge } from "./connection/rowChunks.ts"
import { rolledBack, SqliteConnection } from "./connection/sqliteConnection.ts"
import * as ControlCommands from "./controlCommands.ts"
import { type KeptReply, ReplyBudget } from "./replyBudget.ts"
import { reachesRowIdLimit } from "./rowIdProbe.ts"

export interface Entry {
  readonly command: LogCommand
  /** The command's encoding in the log. */
  readonly bytes: Uint8Array
  readonly term: number
  readonly index: number
  /** Cluster time, in milliseconds. */
  readonly now: number
}

export interface Applied {
  readonly replies: ReadonlyArray<KeptReply>
  /** The tables that may have changed and the views on them. Lists both the original and the lower-case names. */
  readonly tables: ReadonlyArray<string>
}

/** A statement that must not be logged. It has no effect, and its transaction must end. */
export interface Denied {
  readonly rejection: Rejection
}

/** A savepoint name that applications cannot use. */
const transactionStart = `${ownTable}_trial`

const needsTransaction: Reply = {
  rejection: { errcode: 1, message: "a savepoint can only be used inside a transaction" }
}

/**
 * A write may have stored a large row if it takes this many milliseconds, and its batch writes this many bytes. Time
 * alone would count every pause of the process, and size alone every batch of many small writes.
 */
const [slowWrite, largeBatch] = [1, 1024 * 1024] as const

export class Executor {
  /** Called before each entry is applied. */
  onEntry: ((index: number) => void) | undefined
  /** Called before each optimistic statement. `isReplay` means that the client already has the statement's result. */
  onStatement: ((isReplay: boolean) => void) | undefined
  readonly upgradeAttempts = new UpgradeAttempts()
  readonly #connection: SqliteConnection
  readonly appliedIndex: AppliedIndex
  readonly #sample: ContentSample
  readonly #rows: RowHash
  readonly outcomes: OutcomeHash
  readonly #commits: CommitTable
  readonly #now: () => number
  /** The index of the last entry that may have changed data. */
  #changed: number
  /** Whether SQLite defers work until commit. If so, each command needs its own SQLite transaction. */
  #defersWork: boolean
  /** The optimistic transaction whose changes are in the open SQLite transaction. */
  #loaded: OpenTransaction | undefined
  /** The commits in flight that precede `#loaded` in the SQLite transaction. */
  #beneath: ReadonlyArray<OpenTransaction> = []

  /** Initially true, because an earlier process may have committed a batch without reporting it. */
  #mayHaveChangedCosts = true
  #hadSlowWrite = false

  /** Set while a command runs during a transition between SQLite versions. */
  #written: WrittenRows | undefined

  constructor(database: DatabaseSync, now: () => number = () => 0, sqlite?: string) {
    this.#now = now
    this.#connection = new SqliteConnection(database)
    this.appliedIndex = new AppliedIndex(this.#connection, sqlite)
    this.#sample = new ContentSample(this.#connection)
    this.#rows = new RowHash(this.#connection)
    this.outcomes = new OutcomeHash(this.#connection, this.appliedIndex)
    this.#commits = new CommitTable(database)
    this.#changed = this.appliedIndex.index
    this.#defersWork = defersWork(database)
  }

  get version(): FormatVersion {
    return this.#connection.version
  }

  /** The write connection, for the checks that precede logging. */
  get connection(): SqliteConnection {
    return this.#connection
  }

  get #isTransaction(): boolean {
    return this.#connection.database.isTransaction
  }

  /** Runs a query on the write connection, for when there are no read connections. */
  read(request: Request): Outcome {
    this.rollBack()
    return this.#connection.run(request, "query")
  }

  /** Undefined at format version 1. */
  appliedCommits(): CommitTable | undefined {
    return this.version >= 2 ? this.#commits : undefined
  }

  // ---- optimistic execution ----

  /** Rolls back any optimistic work. */
  rollBack(): void {
    const transaction = this.#loaded
    this.#loaded = undefined
    this.outcomes.rollBack()
    if (this.#isTransaction) this.#connection.control("ROLLBACK")
    this.#connection.restorePlans()
    if (transaction?.ignoresForeignKeys === true) this.#connection.setForeignKeys("ON")
  }

  /** Replays the transaction's statements. Throws `Conflict` if a result has changed. */
  resume(transaction: OpenTransaction): void {
    const base = transaction.predecessors.length === 0 ? this.appliedIndex.index : 0
    // Optimization: skip the replay if this transaction is still open in SQLite. It may not be, because SQLite rolls
    // back by itself after errors such as a full disk.
    const isLoaded = this.#loaded === transaction && transaction.follows(this.#beneath)
    if (isLoaded && transaction.base === base && this.#isTransaction) return
    try {
      this.#replay(transaction)
    } catch (error) {
      // Roll back, so that a partial replay is not mistaken for a complete replay.
      this.rollBack()
      throw error
    }
    transaction.base = base
  }

  #replay(transaction: OpenTransaction): void {
    this.#resetFor(transaction)
    this.#beneath = transaction.predecessors
    this.#loaded = transaction
    this.#connection.touched = new Set()
    this.appliedIndex.persist()
    this.outcomes.beginCommand()
    // If `base` exceeds the applied index, the results came from a node that is ahead, so they need validation too.
    const isUnchanged = transaction.base >= this.#changed && transaction.base <= this.appliedIndex.index &&
      this.#beneath.length === 0
    const lazyOutcomes: Array<Outcome> = []
    for (const step of transaction.steps) {
      if (isUnchanged && this.#connection.isSkippable(step.sql) && !explainsWrite(step.sql)) continue
      const outcome = this.#runOptimistically(transaction, step)
      if (!isUnchanged && this.#digest(step, outcome) !== step.resultDigest) throw new Conflict(describeStatement(step))
      if (isLazy(step)) lazyOutcomes.push(outcome)
    }
    transaction.onReplay(lazyOutcomes)
  }

  /** Runs a statement that is not in the log, unless an earlier statement has ended SQLite's transaction. */
  #runOptimistically(transaction: OpenTransaction, request: Step): Outcome {
    this.onStatement?.(request.resultDigest !== undefined)
    const { internalReads } = this.#connection
    const outcome = this.#isTransaction ? this.#run(request) : rolledBack
    transaction.readsInternals ||= this.#connection.internalReads > internalReads
    return outcome
  }

  #run(request: Request, isAlone = false): Outcome {
    const start = this.#now()
    const run = () => this.#connection.run(request, "log", isAlone)
    const outcome = this.#written?.during(request.sql, run) ?? run()
    this.#hadSlowWrite ||= this.#now() - start >= slowWrite && this.#connection.kindOf(request.sql) !== "read"
    this.#mayHaveChangedCosts ||= this.#connection.hasChangedPlans
    this.outcomes.afterStatement(request, outcome)
    return outcome
  }

  /** Commits the SQLite transaction, together with the applied index and the outcome hash. */
  #commit(): void {
    this.outcomes.persist()
    this.#connection.control("COMMIT")
    this.outcomes.settle()
  }

  #digest(step: Step, outcome: Outcome): string {
    return digestOfStep(step, outcome, this.version)
  }

  /** Rolls back earlier uncommitted work. Interleaved transactions reuse one SQLite transaction. */
  #resetFor(transaction: OpenTransaction): void {
    const { ignoresForeignKeys } = transaction
    // Optimization: `ROLLBACK TO` keeps the locks and cached pages, and is three times as fast as a new transaction.
    if (this.#isPlain && !ignoresForeignKeys) {
      if (transaction.follows(this.#beneath)) return this.#connection.control(`ROLLBACK TO ${transactionStart}`)
      if (transaction.follows([...this.#beneath, this.#loaded])) {
        this.#connection.control(`RELEASE ${transactionStart}`)
        return this.#connection.control(`SAVEPOINT ${transactionStart}`)
      }
    }
    this.rollBack()
    // Set first, so that `rollBack` restores the pragma if a statement below fails.
    this.#loaded = transaction
    if (ignoresForeignKeys) this.#connection.setForeignKeys("OFF")
    this.#connection.control("BEGIN")
    for (const { steps } of transaction.predecessors) {
      this.onStatement?.(true)
      this.appliedIndex.persist()
      this.#executeAtomically(0, steps)
      // `OR ROLLBACK` ends SQLite's transaction. Any further write would then be committed on this member alone.
      if (!this.#isTransaction) throw new Conflict(predecessorFailed)
    }
    this.#connection.control(`SAVEPOINT ${transactionStart}`)
  }

  /** Executes a statement in a transaction. Some statements, such as `INSERT OR ROLLBACK`, end the transaction. */
  execute(transaction: OpenTransaction, request: Request): Executed | Denied {
    this.resume(transaction)
    try {
      return this.#checkAndRun(transaction, request)
    } catch (error) {
      // Roll back, because after `SQLITE_CORRUPT` SQLite rejects all writes until the transaction ends.
      this.rollBack()
      if (!isFull(error) || !this.#reachesRowIdLimit(transaction, request)) throw error
      return { rejection: denied(noRowIdLeft) }
    }
  }

  #reachesRowIdLimit(transaction: OpenTransaction, request: Request): boolean {
    try {
      this.resume(transaction)
      return this.#isTransaction && reachesRowIdLimit(this.#connection, [request])
    } finally {
      this.rollBack()
    }
  }

  #checkAndRun(transaction: OpenTransaction, request: Request): Executed | Denied {
    // From format version 4 on, skip the FTS5 check here, because `SqliteConnection.run` performs it.
    const searchState = this.version < 4 ? this.#connection.searchState : undefined
    const denial = searchState?.denialOf(request)
    if (denial !== undefined) return { rejection: denied(denial) }
    // The check above may have run `EXPLAIN` on a write, which resets `changes()`. Replaying the transaction restores
    // that counter. A replay is needed only if the write reads the counter, or fails before setting it.
    const explained = searchState?.explained
    if (explained?.callsChanges === true) {
      this.rollBack()
      this.resume(transaction)
    }
    const start = this.#now()
    const outcome = this.#runOptimistically(transaction, request)
    const replayCost = this.#now() - start
    const resultDigest = this.#digest(request, outcome)
    const step = { ...request, resultDigest }
    transaction.steps.push(step)
    if (isLazy(step)) transaction.lazyOutcomes.push(outcome)
    const hasEnded = !this.#isTransaction
    if (explained !== undefined && "rejection" in outcome && !isConstraintError(outcome.rejection)) this.rollBack()
    return { outcome, resultDigest, hasEnded, isFinal: this.#isReusable && !transaction.hasMovedRowIds, replayCost }
  }

  /** Whether an optimistic transaction is loaded and has changed only rows. */
  get #isPlain(): boolean {
    return this.#isTransaction && !this.#connection.hasChangedPlans && this.#loaded?.ignoresForeignKeys === false
  }

  /** Whether the loaded transaction can be committed as it is. */
  get #isReusable(): boolean {
    return this.#isPlain && !this.#defersWork && this.appliedIndex.isSteady && this.#beneath.length === 0
  }

  /**
   * Whether any statement may have changed a query plan or stored a large row since the last call. The commits since
   * then have written `bytes`.
   */
  takeCostChange(bytes = Number.POSITIVE_INFINITY): boolean {
    const mayHaveChanged = this.#mayHaveChangedCosts || this.#hadSlowWrite && bytes >= largeBatch
    this.#mayHaveChangedCosts = this.#hadSlowWrite = false
    return mayHaveChanged
  }

  // ---- applying the log ----

  /**
   * Applies the entries in order. The caller must exclude entries that are already applied. `betweenCommits` runs
   * between entries that are committed one by one.
   */
  apply(entries: ReadonlyArray<Entry>, budget = new ReplyBudget(), betweenCommits?: () => void): Applied {
    const reused = this.#commitAhead(entries)
    if (reused.length === 0) {
      this.rollBack()
      this.#connection.touched = new Set()
    }
    const remaining = entries.slice(reused.length)
    // Optimization: with no entries there is nothing to commit.
    const batched = remaining.length === 0 ? [] : this.#executeBatch(remaining, budget)
    if (this.#isTransaction) this.#commit()
    const replies = batched ?? remaining.map((entry, at) => {
      if (at > 0) betweenCommits?.()
      return budget.keep(this.#applyAlone(entry))
    })
    return { replies: [...reused, ...replies], tables: this.#connection.schema.withViews(this.#connection.touched) }
  }

  /** Commits the open transaction if it is the first entry, and returns its reply. That saves executing it again. */
  #commitAhead([first]: ReadonlyArray<Entry>): ReadonlyArray<Reply> {
    const isLoaded = first !== undefined && "steps" in first.command && !this.#upgrades(first) &&
      first.command.id === undefined && first.command.isChecked !== true && this.#isReusable &&
      this.#loaded?.is(first.command) === true
    // Do not reuse the work if a content sample is due, because the sample must see the state before the command.
    if (!isLoaded || secondOf(first.now) > this.appliedIndex.sampled.second) return []
    const reply = this.#loaded?.replyAt(this.version)
    if (reply === undefined) return []
    this.outcomes.endCommand(reply)
    this.appliedIndex.now = { term: first.term, index: first.index }
    this.#commit()
    this.#loaded = undefined
    this.#changed = first.index
    return [reply]
  }

  /**
   * Executes commands in one SQLite transaction and leaves it open. Returns undefined, with no changes made, if they
   * cannot share a transaction.
   */
  #executeBatch(all: ReadonlyArray<Entry>, budget: ReplyBudget): ReadonlyArray<KeptReply> | undefined {
    // A ballot needs the outcome hash, which is computed at commit.
    if (this.#defersWork || isInTransition(this.appliedIndex.versions)) return undefined
    if (all.some((each) => needsOwnTransaction(each.command) || this.#upgrades(each))) return undefined
    const [before, rewind] = [this.#changed, this.appliedIndex.mark()]
    this.#connection.control("BEGIN IMMEDIATE")
    const { used } = budget
    const replies: Array<KeptReply> = []
    for (const each of all) {
      try {
        replies.push(budget.keep(this.#applyEntry(each)))
        // Abandon the batch if this command has affected other commands: INSERT OR ROLLBACK undoes the preceding
        // commands, and new statistics change the query plans of the following commands.
        if (this.#isTransaction && !this.#connection.hasChangedPlans) continue
      } catch (error) {
        // After `SQLITE_FULL`, retry a log entry alone, so that `#beginAndApply` can find the cause.
        if (!isFull(error)) throw error
      }
      budget.used = used
      this.rollBack()
      rewind()
      this.#changed = before
      return undefined
    }
    return replies
  }

  /** Whether the command has a newer version than the database, and so upgrades it. */
  #upgrades({ bytes }: Entry): boolean {
    return versionOf(bytes) > this.version
  }

  /** Applies an entry in its own SQLite transaction. */
  #applyAlone(entry: Entry): Reply {
    if (this.#upgrades(entry)) {
      this.onEntry?.(entry.index)
      // Count the upgrade as a data change, so that open transactions validate their results from the older version.
      this.#changed = entry.index
      const rejected = this.upgradeAttempts.apply(this.#connection, entry, versionOf(entry.bytes), this.#now)
      if (rejected !== undefined) {
        this.appliedIndex.move({ term: entry.term, index: entry.index })
        return rejected
      }
    }
    const ignoresForeignKeys = "steps" in entry.command && entry.command.ignoresForeignKeys
    if (ignoresForeignKeys) this.#connection.setForeignKeys("OFF")
    const reply = this.#beginAndApply(entry)
    if (this.#isTransaction) this.outcomes.persist()
    const rejected = this.#isTransaction ? this.#connection.commit() : reply
    if (this.#isTransaction) this.#connection.control("ROLLBACK")
    const { hasChangedPlans } = this.#connection
    this.#connection.restorePlans()
    if (ignoresForeignKeys) this.#connection.setForeignKeys("ON")
    if (rejected === undefined) this.outcomes.settle()
    else this.#persistRejection(entry.command, rejected)
    // Optimization: scan the schema only after a change. Scanning 800 tables takes four times as long as an insert.
    if (hasChangedPlans) this.#defersWork = defersWork(this.#connection.database)
    return rejected ?? reply
  }

  /**
   * Applies an entry in a new SQLite transaction. `SQLITE_FULL` is treated as a node-local error (a full disk), unless
   * `rowIdProbe.ts` finds that a table has run out of row IDs.
   */
  #beginAndApply(entry: Entry): Reply {
    const rewind = this.appliedIndex.mark()
    const restart = () => {
      this.rollBack()
      rewind()
      this.#connection.control("BEGIN IMMEDIATE")
    }
    this.#connection.control("BEGIN IMMEDIATE")
    try {
      return this.#applyEntry(entry)
    } catch (error) {
      if (!isFull(error) || "kind" in entry.command) throw error
      restart()
      this.appliedIndex.persist()
      if (!reachesRowIdLimit(this.#connection, entry.command.steps)) throw error
      restart()
      this.#connection.reachesRowIdLimit = true
      return this.#applyEntry(entry)
    } finally {
      this.#connection.reachesRowIdLimit = false
    }
  }

  /** Stores the applied index and the command's reply again, because the command's rollback has undone both. */
  #persistRejection(command: LogCommand, rejected: Reply): void {
    this.#connection.control("BEGIN IMMEDIATE")
    this.outcomes.amend(rejected)
    if ("steps" in command) this.#record(command, rejected)
    this.#commit()
  }

  #record({ id }: Command, reply: Reply): void {
    // The record takes its time from the latest content sample, which is the same on all members.
    if (id !== undefined) this.#commits.record(id, reply, this.appliedIndex.sampled.second)
  }

  #applyEntry({ command, index, now, term }: Entry): Reply {
    this.onEntry?.(index)
    const second = secondOf(now)
    if (second > this.appliedIndex.sampled.second) {
      this.appliedIndex.sampled = { second, hash: this.#sample.take(second) }
      this.outcomes.addSample(this.appliedIndex.sampled.hash)
    }
    // Writing the applied index also resets last_insert_rowid() and changes() to the same values on every member.
    this.appliedIndex.advance({ term, index }, command)
    this.outcomes.beginCommand()
    const [reply, written] = "kind" in command
      ? [this.#executeControl(command, index)]
      : this.#executeHashed(index, command)
    this.outcomes.endCommand(reply, written)
    return reply
  }

  #executeControl(command: ControlCommand, index: number): Reply {
    if (ControlCommands.changesData(command)) this.#changed = index
    const target = { appliedIndex: this.appliedIndex, commits: this.#commits, rows: this.#rows }
    return ControlCommands.apply(target, command, index)
  }

  /** Executes a command. While members run different SQLite versions, also returns the hash of the written rows. */
  #executeHashed(index: number, command: Command): readonly [Reply, string?] {
    if (isInTransition(this.appliedIndex.versions)) {
      const written = this.#written = new WrittenRows(this.#connection, this.#rows)
      try {
        return [this.#executeOnce(index, command), written.finish()]
      } finally {
        this.#written = undefined
      }
    }
    if (command.isChecked !== true) return [this.#executeOnce(index, command)]
    this.appliedIndex.isUnverified = true
    return runChecked(this.#connection, this.#rows, command, () => this.#executeOnce(index, command))
  }

  #executeOnce(index: number, command: Command): Reply {
    const first = command.id === undefined ? undefined : this.#commits.find(command.id)
    if (first !== undefined) return first
    const reply = this.#written === undefined ? this.#executeCommand(command) : this.#executeInTransition(command)
    if (this.#isTransaction) this.#record(command, reply)
    if (!("conflict" in reply)) this.#changed = index
    return reply
  }

  #executeInTransition(command: Command): Reply {
    const validFrom = this.appliedIndex.versions?.changeDecidedAt ?? Infinity
    const validated = FormattedReads.validate(command, validFrom, (sql) => this.#connection.isSkippable(sql))
    const reply = "steps" in validated ? this.#executeCommand(validated) : validated
    if (!("conflict" in reply)) this.appliedIndex.markAsChanged()
    return reply
  }

  #executeCommand({ base, id, steps }: Command): Reply {
    const [first] = steps
    if (first === undefined) return id === undefined ? { resultSets: [] } : cancelled
    if (steps.length > 1 || first.resultDigest !== undefined) return this.#executeAtomically(base, steps)
    if (this.#connection.kindOf(first.sql) === "savepoint") return needsTransaction
    const outcome = this.#run(first, true)
    return "rejection" in outcome ? outcome : { resultSets: [outcome] }
  }

  #executeAtomically(base: number, steps: ReadonlyArray<Step>): Reply {
    this.#connection.control(`SAVEPOINT ${ownTable}`)
    const isUnchanged = base >= this.#changed
    const resultSets: Array<ResultSet> = []
    let bytes = 0
    for (const step of steps) {
      if (isUnchanged && step.resultDigest !== undefined && this.#connection.isSkippable(step.sql)) continue
      let reply = this.#step(step, isUnchanged)
      if ("rows" in reply && this.version >= 2) bytes += memoryOfRows(reply.rows)
      if (bytes > maxResultBytes) reply = { rejection: this.#connection.rejectionOf(new ResultTooLarge()) }
      if ("rows" in reply) {
        if (step.resultDigest === undefined || reply.written !== undefined) resultSets.push(reply)
        continue
      }
      this.#written?.pause()
      if (this.#isTransaction) {
        this.#connection.control(`ROLLBACK TO ${ownTable}`)
        this.#connection.control(`RELEASE ${ownTable}`)
      }
      return "rejection" in reply ? { rejection: rejectionAt(step, reply.rejection) } : reply
    }
    if (this.#isTransaction) this.#connection.control(`RELEASE ${ownTable}`)
    return { resultSets }
  }

  /** Executes one statement. An error that the client has already seen and handled does not fail the command. */
  #step(step: Step, isUnchanged: boolean): Outcome | { readonly conflict: string } {
    const outcome = this.#run(step)
    if (step.resultDigest === undefined) return outcome
    // Report a conflict if an error has rolled back the transaction, even if the client has handled that error.
    if (this.version >= 2 && !this.#isTransaction) return { conflict: describeStatement(step) }
    return isUnchanged || this.#digest(step, outcome) === step.resultDigest
      ? this.version >= 5 && isLazy(step) ? outcome : { rows: [] }
      : { conflict: describeStatement(step) }
  }
}
