/** The statistics of a member's statements, from the application, remote clients and operators. */
import { Histogram } from "effect-raft/shared/Histogram"
import * as Cause from "effect/Cause"
import type * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { type Backend, Transaction } from "../../statements/backend.ts"
import { Conflict } from "../../statements/openTransaction.ts"
import { outline, printable, redact } from "../../statements/parsing/redaction.ts"
import type { Chunk, Outcome, Reply } from "../../statements/protocol/statement.ts"
import { interrupted } from "../../statements/statementTimeout.ts"
import type { Listener, Statement } from "./runningStatements.ts"
import { type Kind, SlowLog, type SlowStatement } from "./slowLog.ts"

/** How many conflicted transactions the member remembers in order to count their retries. */
const maxConflicted = 10_000

type Result = Outcome | Reply | Chunk

const isConflict = (exit: Exit.Exit<Result | void, unknown>): boolean =>
  Exit.isSuccess(exit)
    ? typeof exit.value === "object" && "conflict" in exit.value
    : Cause.squash(exit.cause) instanceof Conflict

const outcomeOf = (exit: Exit.Exit<Result, unknown> | undefined): SlowStatement["outcome"] => {
  if (exit === undefined) return "interrupted"
  if (isConflict(exit)) return "conflict"
  if (Exit.isFailure(exit)) return "error"
  const result = "outcome" in exit.value ? exit.value.outcome : exit.value
  if (!("rejection" in result)) return "ok"
  return result.rejection.errcode === interrupted ? "timeout" : "error"
}

/**
 * Returns the redacted SQL. Only a statement that SQLite has accepted is shown in full. A commit shows only the outline
 * of its first statement, because SQLite may have rejected that statement.
 */
const sqlOf = ({ count, kind, sql }: Statement, outcome: SlowStatement["outcome"]): string => {
  const isAccepted = outcome === "ok" || outcome === "timeout" && count === 1
  const first = isAccepted && kind !== "commit" ? redact(sql) : outline(sql)
  if (kind === "commit") return printable(`COMMIT of ${count === 1 ? "1 statement" : `${count} statements`}: ${first}`)
  return count === 1 ? first : printable(`${count} statements: ${first}`)
}

const kinds: Readonly<Record<Statement["kind"], Kind>> = {
  query: "read",
  stream: "stream",
  transaction: "transaction",
  write: "write",
  commit: "write"
}

/** The maximum length of a statement's source, which may contain an operator's name. */
const maxSourceLength = 32

const nameOf = ({ contention, name }: Transaction): string | undefined => name ?? contention?.name

export class StatementStats {
  readonly latency: Readonly<Record<Kind, Histogram>> = {
    read: new Histogram(),
    write: new Histogram(),
    transaction: new Histogram(),
    stream: new Histogram()
  }
  readonly slowLog = new SlowLog()
  conflicts = 0
  retries = 0
  slowStatements = 0
  /** The queries that have no result yet, and the views that are not open yet. */
  pendingReads = 0
  readonly #clock: Clock.Clock
  readonly #threshold: number
  /** The names of the transactions whose last attempt ended in a conflict, oldest first. */
  readonly #conflicted = new Set<string>()

  /** A statement that takes `threshold` milliseconds is slow. */
  constructor(clock: Clock.Clock, threshold: number) {
    this.#clock = clock
    this.#threshold = threshold
  }

  readonly onEnd: Listener = (statement, millis, exit) => {
    const kind = kinds[statement.kind]
    this.latency[kind].add(millis)
    if (millis < this.#threshold) return
    this.slowStatements++
    const at = this.#clock.currentTimeMillisUnsafe()
    const outcome = outcomeOf(exit)
    this.slowLog.add(millis, () => {
      const source = printable(statement.source, maxSourceLength)
      return { at, millis: Math.round(millis), kind, source, outcome, sql: sqlOf(statement, outcome) }
    })
  }

  /** Adds the counting of conflicts, retries and pending reads to a backend. */
  wrap(backend: Backend): Backend {
    return {
      ...backend,
      read: (request, options) => this.#whilePending(backend.read(request, options)),
      view: (options) => this.#whilePending(backend.view(options)),
      execute: (transaction, request) => this.#inTransaction(transaction, backend.execute(transaction, request)),
      check: (transaction, options) => this.#inTransaction(transaction, backend.check(transaction, options)),
      commit: (command) =>
        command instanceof Transaction ? this.#inTransaction(command, backend.commit(command)) : backend.commit(command)
    }
  }

  #whilePending<A, E, R>(read: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    return Effect.suspend(() => {
      this.pendingReads++
      return Effect.onExitPrimitive(read, this.#onReadEnd)
    })
  }

  readonly #onReadEnd = (): undefined => void this.pendingReads--

  /**
   * Counts a conflict if the operation has one. Counts a retry if this is the transaction's first operation after a
   * conflict.
   */
  #inTransaction<A extends Result | void, E>(transaction: Transaction, run: Effect.Effect<A, E>): Effect.Effect<A, E> {
    return Effect.onExitPrimitive(run, (exit) => {
      const name = nameOf(transaction)
      if (name !== undefined && this.#conflicted.delete(name)) this.retries++
      if (!isConflict(exit)) return undefined
      this.conflicts++
      if (name !== undefined) this.#conflicted.add(name)
      const [oldest = ""] = this.#conflicted
      if (this.#conflicted.size > maxConflicted) this.#conflicted.delete(oldest)
      return undefined
    })
  }
}
