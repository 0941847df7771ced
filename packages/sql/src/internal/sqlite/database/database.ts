/**
 * A node's database: the executor, the open optimistic transactions, and snapshot and restore.
 *
 * It runs in a worker process, or in the node's process if it is in memory, so all arguments and results must be
 * structured-cloneable. Methods are called by name: see `workers/calls.ts`.
 */
import type { Command as CommittedCommand } from "effect-raft/StateMachine"
import type { DatabaseSync } from "node:sqlite"
import {
  Conflict,
  type Executed,
  OpenTransaction,
  predecessorFailed,
  type Predecessors,
  type TransactionState,
  unknownTransaction
} from "../../statements/openTransaction.ts"
import { Attachment } from "../../statements/protocol/attachment.ts"
import { decode } from "../../statements/protocol/commandCodec.ts"
import { pack, type PackedCommands, unpack } from "../../statements/protocol/packedCommands.ts"
import type {
  Command,
  FormatVersion,
  LogCommand,
  Outcome,
  Position,
  Reply,
  Request
} from "../../statements/protocol/statement.ts"
import { CorruptPosition, type Damage, FileReplaced, type Stamp } from "../files/fileGuard.ts"
import { isAdopted } from "../files/inspectFile.ts"
import { isCorruption } from "../files/integrity.ts"
import type { Category } from "../files/setAside.ts"
import { type Frames, truncateWal } from "../files/wal.ts"
import { type Contents, contentsOf } from "../hashes/rowHash.ts"
import type { FailedUpgrade } from "../versions/upgradeAttempts.ts"
import type { VersionRecord } from "../versions/versionRecord.ts"
import { type Sampled, secondOf } from "./appliedIndex.ts"
import { changesSchema } from "./batching.ts"
import { allNames } from "./catalog.ts"
import { type Denied, type Entry, Executor } from "./executor.ts"
import { ReplyBudget } from "./replyBudget.ts"
import type { Inspection, Replacement, Store } from "./store.ts"
import { type TableSources, tableSources } from "./tableSources.ts"
import { runTrial } from "./trial.ts"

/** A batch of committed commands. */
export interface Batch extends PackedCommands {
  readonly terms: ReadonlyArray<number>
  readonly indexes: ReadonlyArray<number>
  /** The cluster time of each command. */
  readonly times: ReadonlyArray<number>
}

export const batchOf = (commands: ReadonlyArray<CommittedCommand>): Batch => ({
  terms: commands.map(({ position }) => position.term),
  indexes: commands.map(({ position }) => position.index),
  times: commands.map(({ now = 0 }) => now),
  ...pack(commands.map(({ payload }) => payload))
})

/** The outcome of applying an entry. */
export type Result =
  | Reply
  /** The database already contained the entry, or `ReplyBudget` dropped the reply. */
  | { readonly alreadyApplied: true }
  /** The bytes are not a valid command. */
  | { readonly broken: string }
  /** A newer or unreleased version wrote the command. No further results follow. */
  | { readonly unsupported: true }

export interface Applied {
  readonly results: ReadonlyArray<Result>
  readonly tables: ReadonlyArray<string>
  /** The latest content sample, for the divergence check. Undefined if the database is ahead of the batch. */
  readonly sampled: Sampled | undefined
  /** Present if query plans may have changed. */
  readonly hasChangedSchema?: true
  /** Present if queries may have become more expensive. See `member/inline/inlineReads.ts`. */
  readonly hasChangedCosts?: true
}

export type ExecuteResult = Executed & { readonly base: number } | Denied | { readonly conflict: string }

/** The last applied command and the format version of a state. */
export interface Described extends Position {
  readonly version: FormatVersion
}

/** A database that the node has set aside while it was running. */
export interface SetAside {
  readonly path: string
  readonly category: Category
}

/** Hooks and limits that keep a statement from stopping the node. */
export interface Supervision {
  readonly onEntry?: (index: number) => void
  /** See `Executor.onStatement`. */
  readonly onStatement?: (isReplay: boolean) => void
  /** Overrides the limit of `ReplyBudget`. */
  readonly maxReplyBytes?: number
  /** The log indexes whose commands are rejected without running them. */
  readonly skipped?: ReadonlyArray<number>
  /** A monotonic clock in milliseconds, for measuring statements. By default, all durations are 0. */
  readonly now?: () => number
  /** Overrides the SQLite version that the database assumes to run on. */
  readonly sqlite?: string
}

export class Database {
  readonly #supervision: Supervision
  readonly #store: Store
  /** Opened on first use, so that another application's file can be rejected without changing it. */
  #opened: { readonly database: DatabaseSync; readonly executor: Executor } | undefined
  #setAside: SetAside | undefined
  #isTied = false
  readonly #transactions = new Map<number, OpenTransaction>()
  #replacement: Replacement | undefined
  /** Whether any command has been applied since the database was opened. */
  #hasApplied = false
  /** The applied index at the last attempt to truncate the WAL. */
  #truncatedAt: number | undefined

  constructor(store: Store, supervision: Supervision = {}) {
    this.#supervision = supervision
    this.#store = store
  }

  get #database(): DatabaseSync {
    return this.#open().database
  }

  get #executor(): Executor {
    return this.#open().executor
  }

  /** Examines the stored database without opening it for writing. Must be the first call. */
  inspect(): Inspection {
    return this.#store.inspect()
  }

  /**
   * Sets the database aside, so that the next call creates an empty database. Returns the paths of the files that are
   * kept.
   */
  setAside(category: Category): ReadonlyArray<string> {
    this.#closeDatabase()
    return this.#store.setAside(category)
  }

  /**
   * Binds the database to the log with this disk ID. Returns false if the database is empty. See
   * `sqlite/files/ownership.ts`.
   */
  bindToDisk(log: number): boolean {
    this.#saveDiskId(log)
    return this.#executor.appliedIndex.index > 0
  }

  #saveDiskId(log: number): void {
    this.#executor.appliedIndex.log = log
    this.#store.checkpointer?.afterCommit(this.#executor.appliedIndex.index)
  }

  /** The position of the last applied command. */
  position(): Position {
    return this.#executor.appliedIndex.now
  }

  /** `isEmpty` means that the database has applied no command. */
  format(): { readonly version: FormatVersion; readonly isEmpty: boolean; readonly failedUpgrade?: FailedUpgrade } {
    const { appliedIndex, upgradeAttempts: { failed }, version } = this.#executor
    return { version, isEmpty: appliedIndex.index === 0, ...failed && { failedUpgrade: failed } }
  }

  /** The applied index, or 0 while the database is not open. */
  get applied(): number {
    return this.#opened?.executor.appliedIndex.index ?? 0
  }

  /** Throws unless the database has applied `index`. A restarted writer receives only the commands after `index`. */
  assertApplied(index: number): void {
    if (index === 0) return
    const { appliedIndex } = this.#executor
    if (!appliedIndex.wasIntact) throw new CorruptPosition("its applied index is corrupt")
    if (appliedIndex.index >= index) return
    throw new FileReplaced(
      `the database had applied entry ${index}, but now has entry ${this.applied}: its file or its -wal file was `
        + "deleted or replaced while the node was running"
    )
  }

  /** See `sqlite/hashes/outcomeHash.ts`. */
  outcomeHash(): string {
    return this.#executor.outcomes.value
  }

  versions(): VersionRecord | undefined {
    return this.#executor.appliedIndex.versions
  }

  /** Whether a command would conflict if it were the next entry. */
  conflicts(command: LogCommand): boolean {
    if ("kind" in command) return false
    const steps = command.steps.filter(({ resultDigest }) => resultDigest !== undefined)
    return this.#validate(new OpenTransaction({ ...command, steps })) !== undefined
  }

  /** What a comparison of all rows has to scan. */
  contents(): Contents {
    this.#executor.rollBack()
    return contentsOf(this.#executor.connection)
  }

  tableSources(): TableSources {
    this.#executor.rollBack()
    return tableSources(this.#database)
  }

  /** Whether a command with `isChecked` has been applied since the last comparison of all rows. */
  isUnverified(): boolean {
    return this.#executor.appliedIndex.isUnverified
  }

  /** Marks a diverged database by negating its disk ID. The next restore or startup sets it aside. */
  markForDiscard(): void {
    const { appliedIndex } = this.#executor
    this.#executor.rollBack()
    this.#saveDiskId(-Math.abs(appliedIndex.log ?? 1))
  }

  /** Makes the current restore set the database aside as `tied`. */
  markAsTied(): void {
    this.#isTied = true
  }

  get #isMarked(): boolean {
    return (this.#executor.appliedIndex.log ?? 0) < 0
  }

  /** Returns and clears the record of the file that the last restore set aside. */
  takeSetAside(): SetAside | undefined {
    const moved = this.#setAside
    this.#setAside = undefined
    return moved
  }

  apply(batch: Batch): Applied {
    const { indexes, terms, times } = batch
    const results: Array<Result> = []
    const entries: Array<Entry> = []
    const offsets: Array<number> = []
    for (const [at, bytes] of unpack(batch).entries()) {
      const index = indexes[at] ?? 0
      const command = index <= this.#executor.appliedIndex.index
        ? { alreadyApplied: true } as const
        : decodeCommand(bytes)
      results.push(isCommand(command) ? { resultSets: [] } : command)
      if ("unsupported" in command) break
      if (!isCommand(command)) continue
      const term = terms[at] ?? 0
      const isSkipped = this.#supervision.skipped?.includes(index) === true
      const effective = isSkipped ? { kind: "skip", term, index, id: command.id } as const : command
      entries.push({ term, index, now: times[at] ?? 0, command: effective, bytes })
      offsets.push(at)
    }
    // The full file check runs only once per second, because it adds a sixth to the cost of a single write. The sizes
    // are checked every time, so that no reply is computed from a truncated file.
    const isCheckDue = secondOf(times.at(-1) ?? 0) > this.#executor.appliedIndex.sampled.second
    if (isCheckDue || this.#store.mayBeDamaged?.() === true) this.#store.assertInPlace()
    if (entries.length > 0) this.#hasApplied = true
    const seeds = new Set(entries.map(({ command }) => "steps" in command && command.steps.at(-1)?.seed))
    for (const each of this.#transactions.values()) each.isApplied ||= seeds.has(each.steps.at(-1)?.seed ?? "")
    const isRepeated = results.some((result) => "alreadyApplied" in result)
    const { replies, tables } = this.#applyEntries(entries, new ReplyBudget(this.#supervision.maxReplyBytes))
    replies.forEach((reply, at) => results[offsets[at] ?? 0] = reply)
    const { appliedIndex } = this.#executor
    const sampled = appliedIndex.index === indexes.at(-1) ? appliedIndex.sampled : undefined
    // Report every table as changed: a previous writer process may have applied entries without reporting them.
    if (isRepeated) {
      return { results, tables: [...tables, ...allNames(this.#database)], sampled, hasChangedSchema: true }
    }
    const written = this.#store.checkpointer?.takeWrittenBytes()
    const costs = this.#executor.takeCostChange(written) && { hasChangedCosts: true } as const
    const hasChangedSchema = entries.some(({ command }) => changesSchema(command))
    return { results, tables, sampled, ...costs, ...hasChangedSchema && { hasChangedSchema } }
  }

  /** Applies the entries, split at each `vacuum` command, which replaces the database and the executor. */
  #applyEntries(entries: ReadonlyArray<Entry>, budget: ReplyBudget): ReturnType<Executor["apply"]> {
    const { onEntry } = this.#supervision
    const afterCommit = () => this.#store.checkpointer?.afterCommit(this.#executor.appliedIndex.index)
    const apply = (some: ReadonlyArray<Entry>) => {
      this.#executor.onEntry = onEntry
      const applied = this.#executor.apply(some, budget, afterCommit)
      afterCommit()
      return applied
    }
    const at = entries.findIndex(({ command }) => "kind" in command && command.kind === "vacuum")
    const entry = entries[at]
    if (entry === undefined) return apply(entries)
    const before = apply(entries.slice(0, at))
    onEntry?.(entry.index)
    // If the process crashes before the entry is recorded, the vacuum runs again, which is harmless.
    const command = { kind: "vacuum", failure: this.#vacuum() } as const
    return merge([before, apply([{ ...entry, command }]), this.#applyEntries(entries.slice(at + 1), budget)])
  }

  /**
   * Rewrites the file, or returns the error message. Throwing would stop every member that lacks disk space, and stop
   * it again after each restart. If the rewrite fails on only some members, the divergence check rebuilds the minority.
   */
  #vacuum(): string | undefined {
    this.#store.assertInPlace()
    try {
      this.#store.compact(this.#database)
    } catch (error) {
      if (isCorruption(error) || error instanceof FileReplaced) throw error
      return error instanceof Error ? error.message : String(error)
    }
    this.#closeDatabase()
    return undefined
  }

  /** Runs a command and rolls it back. Returns the SQL strings that need no further trial. */
  trial(command: Pick<Command, "ignoresForeignKeys" | "steps">): ReadonlyArray<string> | Denied {
    return runTrial(this.#executor, this.#database, command)
  }

  /**
   * Runs a trial only if the command has unchecked statements that could expose the per-connection state of FTS5.
   * Since format version 4, the check runs when the command is applied.
   */
  checkVirtualTables(command: Pick<Command, "ignoresForeignKeys" | "steps">): Denied | undefined {
    const needsTrial = this.#executor.version < 4 &&
      command.steps.some(({ resultDigest, sql }) =>
        resultDigest === undefined && (this.#executor.connection.searchState.isInUse || /fts5/i.test(sql))
      )
    const result = needsTrial ? this.trial(command) : []
    return "rejection" in result ? result : undefined
  }

  /** The number of recorded commits of remote clients. Undefined at format version 1. */
  commitSequence(): number | undefined {
    return this.#executor.appliedCommits()?.sequence
  }

  /** The reply that a repeat of this commit gets. Undefined if the commit is new. */
  firstReply(id: string): Reply | undefined {
    return this.#executor.appliedCommits()?.find(id)
  }

  read(request: Request): Outcome {
    return this.#executor.read(request)
  }

  /**
   * Executes a statement in transaction `id`. `state` holds the earlier statements if this node does not have them.
   * `finished` lists transactions to drop; their writes take effect only through the log.
   */
  execute(
    id: number,
    state: TransactionState | undefined,
    request: Request,
    finished: ReadonlyArray<number> = [],
    predecessors?: Predecessors
  ): ExecuteResult {
    for (const each of finished) this.#transactions.delete(each)
    const earlier = predecessors?.transactions.map((each) => this.#find(...each)) ?? []
    const transaction = this.#transactionOf(id, state)
    if (!earlier.every((each) => each !== undefined)) return { conflict: predecessorFailed }
    try {
      transaction.predecessors = earlier.filter(({ isApplied }) => !isApplied)
      const executed = this.#executor.execute(transaction, request)
      transaction.predecessors = []
      if ("rejection" in executed) return executed
      if (predecessors?.areHidden === true) this.#executor.resume(transaction)
      return { ...executed, base: transaction.readsInternals ? 0 : transaction.base }
    } catch (error) {
      transaction.predecessors = []
      return conflictOf(error)
    }
  }

  /** Validates a transaction. On a conflict, returns the statement whose result changed. */
  check(id: number, state: TransactionState | undefined): { readonly conflict: string } | undefined {
    return this.#validate(this.#transactionOf(id, state))
  }

  #validate(transaction: OpenTransaction): { readonly conflict: string } | undefined {
    try {
      this.#executor.resume(transaction)
      return undefined
    } catch (error) {
      return conflictOf(error)
    }
  }

  describe(): Described {
    this.#executor.rollBack()
    this.#store.assertInPlace()
    return { ...this.#executor.appliedIndex.now, version: this.#executor.version }
  }

  /** The current state as the bytes of a file. A large file needs `sqlite/files/snapshotReader.ts` instead. */
  serialize(): Uint8Array {
    this.#executor.rollBack()
    return this.#database.serialize()
  }

  /** Copies as much of the WAL to the main file as the readers allow. */
  checkpoint(): Frames {
    this.#executor.rollBack()
    return this.#store.checkpointer?.run() ?? { checkpointed: 0, total: 0 }
  }

  /** Keeps the current state in the main file until `thaw`. Returns false if an older reader prevents that. */
  freeze(id: number): boolean {
    const { checkpointed, total } = this.checkpoint()
    if (checkpointed === total) this.#store.pin(id)
    return checkpointed === total
  }

  /** Ends a `freeze`. Returns false if the freeze was lost because the process has been replaced. */
  thaw(id: number): boolean {
    return this.#store.unpin(id)
  }

  /**
   * Whether to truncate a WAL file that exceeds `maxBytes`. A truncation makes the open transaction run again. So while
   * a transaction is open, only committed pages count, and a failed truncation is repeated only after another commit.
   */
  needsWalTruncation(maxBytes: number): boolean {
    if (this.#opened?.database.isTransaction !== true) return true
    return this.applied !== this.#truncatedAt && (this.#store.checkpointer?.committedBytes ?? 0) > maxBytes
  }

  /** Empties the WAL. Returns false if a reader has prevented that. */
  truncateWal(): boolean {
    this.#truncatedAt = this.applied
    const { checkpointed, total } = this.checkpoint()
    // Truncate only after a complete checkpoint, because SQLite would copy the remaining frames unverified.
    const isDone = checkpointed === total && truncateWal(this.#database)
    this.#store.assertInPlace()
    return isDone
  }

  /** Throws `FileReplaced` if another process has changed the files. */
  checkFile(): void {
    if (this.#opened !== undefined) this.#store.assertInPlace()
  }

  /** Like `checkFile`, but also verifies the WAL's checksums. See `Checkpointer.verify`. */
  verifyWal(): void {
    if (this.#opened !== undefined) this.#store.checkpointer?.verify()
  }

  /** See `Checkpointer.poll`. */
  pollWal(maxBytes: number): void {
    if (this.#opened !== undefined) this.#store.checkpointer?.poll(maxBytes)
  }

  /** See `Store.pollWrites`. */
  pollWrites(): boolean {
    return this.#opened !== undefined && this.#store.pollWrites?.() === true
  }

  /** See `Store.stamp`. */
  get stamp(): Stamp | undefined {
    return this.#store.stamp
  }

  /** Sets a corrupt or replaced database aside, and continues with an empty one for the log with this disk ID. */
  discardDamaged(damage: Damage, log: number): ReadonlyArray<SetAside> {
    const database = this.#opened?.database
    this.#opened = undefined
    // Close a corrupt file before moving it, and a replaced file afterwards. SQLite checkpoints at close only if the
    // file has not moved. Windows cannot move an open database, so there a reader prevents the checkpoint.
    const needsReader = damage === "replaced" && process.platform === "win32"
    if (needsReader) this.#preventFinalCheckpoint()
    if (damage === "corrupt" || needsReader) database?.close()
    const found = damage === "corrupt" ? this.#store.inspect().found : undefined
    // Keep the file as `orphaned` unless it was built entirely from the log: it may be the only copy of some data.
    const category = found?.kind === "replica" && !found.isAdopted ? "replaced" : "orphaned"
    const paths = this.#store.setAside(category)
    if (database?.isOpen === true) database.close()
    if (log > 0) this.#saveDiskId(log)
    return paths.map((path) => ({ path, category }))
  }

  /**
   * Prepares to replace the database. Returns false if the node is starting and its database already contains
   * everything up to `index`.
   */
  beginRestore(index: number): boolean {
    if (!this.#hasApplied && !this.#isMarked && index <= this.#executor.appliedIndex.index) return false
    this.#replacement?.discard()
    this.#isTied = false
    this.#replacement = this.#store.replacement()
    return true
  }

  writeRestore(bytes: Attachment | Uint8Array): void {
    for (const chunk of bytes instanceof Attachment ? bytes.chunks : [bytes]) this.#replacement?.write(chunk)
  }

  /** Replaces the database with the restored one and returns its table names. */
  finishRestore(): ReadonlyArray<string> {
    const marked = this.#executor.appliedIndex.log
    const [isMarked, log] = [this.#isMarked, marked === null ? null : Math.abs(marked)]
    this.#store.assertInPlace()
    this.#closeDatabase()
    const replacement = this.#replacement
    const losesRows = isAdopted(this.#store.inspect().found) && !isAdopted(replacement?.inspect())
    if (isMarked || losesRows || this.#isTied) {
      const category = losesRows ? "orphaned" : this.#isTied ? "tied" : "replaced"
      const [path] = this.#store.setAside(category)
      this.#setAside = path === undefined ? undefined : { path, category }
    }
    this.#replacement = undefined
    replacement?.finish(log)
    this.#executor.appliedIndex.markAsCopy()
    if (log !== null) this.#saveDiskId(log)
    return allNames(this.#database)
  }

  close(): void {
    this.#replacement?.discard()
    if (this.#opened !== undefined && this.#store.mayBeDamaged?.() === true) this.#preventFinalCheckpoint()
    this.#closeDatabase()
    this.#store.close()
  }

  /**
   * Opens a reader, so that SQLite skips the checkpoint at close, which would change a damaged file further.
   */
  #preventFinalCheckpoint(): void {
    try {
      this.#store.pin(-1)
    } catch {
      // The file is unreadable, which the next start also detects.
    }
  }

  #open(): { readonly database: DatabaseSync; readonly executor: Executor } {
    if (this.#opened !== undefined) return this.#opened
    const database = this.#store.open()
    const executor = new Executor(database, this.#supervision.now, this.#supervision.sqlite)
    executor.onStatement = this.#supervision.onStatement
    return this.#opened = { database, executor }
  }

  #closeDatabase(): void {
    if (this.#opened === undefined) return
    this.#opened.executor.rollBack()
    // Checkpoint first, because SQLite's own checkpoint at close neither records nor verifies what it copies.
    this.#store.checkpointer?.tryVerify()
    this.#store.checkpointer?.tryRun()
    this.#opened.database.close()
    this.#opened = undefined
  }

  #find(id: number, state: TransactionState | undefined): OpenTransaction | undefined {
    if (state !== undefined && !this.#transactions.has(id)) this.#transactions.set(id, new OpenTransaction(state))
    return this.#transactions.get(id)
  }

  #transactionOf(id: number, state: TransactionState | undefined): OpenTransaction {
    const transaction = this.#find(id, state)
    if (transaction === undefined) throw new Error(unknownTransaction)
    return transaction
  }
}

const merge = (parts: ReadonlyArray<ReturnType<Executor["apply"]>>): ReturnType<Executor["apply"]> => ({
  replies: parts.flatMap(({ replies }) => replies),
  tables: [...new Set(parts.flatMap(({ tables }) => tables))]
})

const isCommand = (decoded: LogCommand | Result): decoded is LogCommand => "steps" in decoded || "kind" in decoded

const decodeCommand = (
  bytes: Uint8Array
): Entry["command"] | Extract<Result, { broken: string } | { unsupported: true }> => {
  try {
    return decode(bytes) ?? { unsupported: true }
  } catch (error) {
    return { broken: String(error) }
  }
}

const conflictOf = (error: unknown): { readonly conflict: string } => {
  if (error instanceof Conflict) return { conflict: error.statement }
  throw error
}
