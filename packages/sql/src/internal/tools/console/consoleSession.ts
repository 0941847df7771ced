/** Runs an operator's statements on a remote backend, with exact values and column names. */
import type { ReadOptions } from "effect-raft/Raft"
import * as Effect from "effect/Effect"
import { SqlClient, type SqlError } from "effect/sql"
import { requestsOfBatch, write } from "../../client/connection/connection.ts"
import * as Errors from "../../client/errors/errors.ts"
import type { MakeRequests } from "../../client/requests/encodeRequest.ts"
import { noOp } from "../../client/requests/harmlessPragmas.ts"
import { assignedTo, isMisread } from "../../client/requests/keyPragmas.ts"
import { isAdded } from "../../client/requests/scriptTransactions.ts"
import { ClientTransaction } from "../../client/transactions/clientTransaction.ts"
import { valuesOf } from "../../sqlite/semantics/preparedStatement.ts"
import { type Backend, Transaction, type View } from "../../statements/backend.ts"
import { noticeOf } from "../../statements/parsing/maintenance.ts"
import { hasWord } from "../../statements/parsing/plainInsert.ts"
import { wellFormedPragmaOf } from "../../statements/parsing/pragma.ts"
import { Savepoints } from "../../statements/parsing/savepoints.ts"
import { tokensOf } from "../../statements/parsing/scanner.ts"
import { kindOf } from "../../statements/parsing/statementKind.ts"
import { namesOf } from "../../statements/protocol/numberedKeys.ts"
import type { Rejection, Request, ResultSet, Value } from "../../statements/protocol/statement.ts"
import { labelled, labelOf } from "../../statements/protocol/statementLabel.ts"
import { type CascadeGuard, type Guarded, isGuard, isStructural, schemaQuery } from "./cascadeGuard.ts"

/** Consecutive rows of a result. Integers are `bigint`, so a `number` is a real. */
export interface Rows {
  /** The column names. Empty if the result has no rows and comes from a write or from a query in a transaction. */
  readonly columns: ReadonlyArray<string>
  readonly rows: ReadonlyArray<ReadonlyArray<Value>>
  readonly isFirst: boolean
  readonly isLast: boolean
}

/** A callback that receives the rows of a result, one chunk at a time. */
export type OnRows<E> = (rows: Rows) => Effect.Effect<void, E>

/** What a session has committed. */
export interface Totals {
  /** The number of committed transactions. Each write outside a transaction counts as one. */
  readonly commits: number
  /** The number of rows that those transactions changed or returned from `RETURNING`, excluding changes by triggers. */
  readonly changes: number
}

type Running<A, E = never> = Effect.Effect<A, E | SqlError.SqlError>

const isRead = ({ sql }: Request): boolean => kindOf(sql) === "read"

/** Makes a buffered result keep all its columns. Other writes stay `raw`, so that their row IDs cause no conflict. */
const withNumberedKeys = (request: Request): Request =>
  isRead(request) || hasWord(request.sql, "returning") ? { ...request, form: "numbered" } : request

type Results = ReadonlyArray<readonly [Request, ResultSet]>

/** Pairs each of the operator's statements with its result, and omits the statements that the client has added. */
const resultsOf = (requests: ReadonlyArray<Request>, resultSets: ReadonlyArray<ResultSet>): Results =>
  requests.flatMap((request, at) => {
    const resultSet = resultSets[at]
    return resultSet === undefined || isAdded(request) || isGuard(request) ? [] : [[request, resultSet] as const]
  })

/** Adds the changed rows to the count `before`. `ROLLBACK TO` restores the count that its savepoint has stored. */
const changesOf = (results: Results, before = 0, savepoints = new Savepoints<number>()): number =>
  results.reduce((sum, [{ sql }, { rows, written }]) => {
    const ended = savepoints.observe({ sql }, sum)
    if (ended?.verb === "rollback") return ended.saved
    return sum + (kindOf(sql) === "change" ? Number(written?.changes ?? rows.length) : 0)
  }, before)

const emit = <E>(request: Request, { rows, written }: ResultSet, onRows: OnRows<E>): Effect.Effect<void, E> =>
  written !== undefined || request.sql === noOp
    ? Effect.void
    : onRows({
      columns: namesOf(Object.keys(rows[0] ?? {}), request.form),
      rows: rows.map(valuesOf),
      isFirst: true,
      isLast: true
    })

/** Streams a query's rows to `onRows`. The member sends the column names as the first row. */
const stream = Effect.fnUntraced(function*<E>(view: View, request: Request, onRows: OnRows<E>) {
  let columns: ReadonlyArray<string> = []
  for (let number = 0, isLast = request.sql === noOp; !isLast; number++) {
    const chunk = yield* Effect.catch(view.chunk(request, number), Errors.unavailable)
    const rows = (yield* Errors.resultSetOf(chunk.outcome)).rows.map(valuesOf)
    if (number === 0) columns = rows.shift()?.map(String) ?? []
    isLast = chunk.isLast
    yield* onRows({ columns, rows, isFirst: number === 0, isLast })
  }
})

interface OpenTransaction {
  readonly transaction: ClientTransaction
  readonly savepoints: Savepoints<number>
  changes: number
  /** The operator's schema and savepoint statements, and the definitions if they were read after the last one. */
  readonly structural: Array<Request>
  definitions?: ReadonlyArray<string> | undefined
  readonly checks: Array<Request>
}

/** A console session, which runs an operator's statements and has at most one open transaction. */
export class Session {
  /** Returns a warning if a statement blocks the database, such as `VACUUM`. */
  readonly noticeOf: (statement: string) => string | undefined = noticeOf
  readonly #backend: Backend
  readonly #makeRequests: MakeRequests
  readonly #readOptions: ReadOptions
  readonly #guard: CascadeGuard | undefined
  #open: OpenTransaction | undefined
  #failedStatement: number | undefined
  /** `PRAGMA foreign_keys = OFF` lasts for the session, as on a SQLite connection. */
  #ignoresForeignKeys = false
  #totals: Totals = { commits: 0, changes: 0 }
  #isCommitting = false
  #mayHaveKeptRows = false

  constructor(backend: Backend, makeRequests: MakeRequests, readOptions: ReadOptions, guard?: CascadeGuard) {
    this.#guard = guard
    this.#backend = backend
    this.#makeRequests = makeRequests
    this.#readOptions = readOptions
  }

  get totals(): Totals {
    return this.#totals
  }

  /** Whether foreign keys are off for the session. */
  get ignoresForeignKeys(): boolean {
    return this.#ignoresForeignKeys
  }

  /** The number of rows that the open transaction has changed, or undefined if there is none. */
  get uncommitted(): number | undefined {
    return this.#open?.changes
  }

  /** Whether a failure has undone the open transaction. Its statements then fail until `rollBack` ends it. */
  get isAborted(): boolean {
    return this.#open !== undefined && this.#open.transaction.state.end !== "open"
  }

  /** Whether the last call was interrupted while committing, in which case its write may have happened. */
  get isInDoubt(): boolean {
    return this.#isCommitting
  }

  /** Whether the last write outside a transaction failed, but the conflict clause `FAIL` may have kept some rows. */
  get mayHaveKeptRows(): boolean {
    return this.#mayHaveKeptRows
  }

  /** The offset of the statement at which `runAtomically` failed. */
  get failedStatement(): number | undefined {
    return this.#failedStatement
  }

  /**
   * Runs a SQL string atomically, in the open transaction if there is one. Outside a transaction, a string that
   * consists of only `PRAGMA foreign_keys` changes the setting for the session.
   */
  run<E>(sql: string, onRows: OnRows<E>): Running<void, E> {
    return Effect.gen({ self: this }, function*() {
      const requests = yield* this.#requestsOf([sql])
      const open = this.#open
      if (open === undefined) {
        // Reject a savepoint outside a transaction, because it would not cover later statements.
        if (kindOf(sql) === "savepoint") return yield* Errors.invalid("no transaction is open: run BEGIN first")
        return yield* this.#autocommit(sql, requests, onRows)
      }
      const { transaction } = open
      const { checks, steps } = yield* this.#guarded(requests)
      const executed = steps.length > 1 ? transaction.executeAtomically(steps) : transaction.executeAll(steps)
      const results = resultsOf(steps, yield* executed)
      open.checks.push(...checks)
      open.structural.push(...requests.filter(isStructural))
      if (requests.some(isStructural)) open.definitions = undefined
      open.changes = changesOf(results, open.changes, open.savepoints)
      for (const each of results) yield* emit(...each, onRows)
    })
  }

  /** Runs statements as one transaction that cannot conflict. No transaction may be open. */
  runAtomically<E>(statements: ReadonlyArray<string>, onRows: OnRows<E>): Running<void, E> {
    // A lone statement is padded with a no-op. Otherwise the member would run it as in autocommit mode, where the
    // conflict clause `FAIL` keeps the rows that were changed before the failure.
    const all = statements.length === 1 ? [...statements, noOp] : statements
    return Effect.flatMap(this.#requestsOf(all), (requests) => this.#runAll(requests, onRows))
  }

  /** Opens an optimistic transaction. It holds no locks, and its commit fails if one of its results has changed. */
  readonly begin: Running<void> = Effect.gen({ self: this }, function*() {
    this.#isCommitting = false
    if (this.#open !== undefined) return yield* Errors.invalid("a transaction is already open")
    // The transaction opens before `catchUp` can fail, so that statements after a failed BEGIN do not autocommit.
    const transaction = new ClientTransaction(this.#backend, new Transaction(this.#ignoresForeignKeys))
    this.#open = { transaction, savepoints: new Savepoints(), changes: 0, structural: [], checks: [] }
    yield* Effect.catch(this.#backend.catchUp(this.#readOptions), Errors.unavailable)
  })

  readonly commit: Running<void> = this.#end(({ changes, checks, transaction }) => {
    const commit = transaction.commit(this.#readOptions)
    if (transaction.state.steps.every(isRead)) return commit
    return Effect.andThen(transaction.executeAll(checks), this.#committing(commit, () => changes))
  })

  readonly rollBack: Running<void> = this.#end(({ transaction }) => transaction.close())

  #end(end: (open: OpenTransaction) => Running<void>): Running<void> {
    return Effect.suspend(() => {
      const open = this.#open
      this.#open = undefined
      this.#isCommitting = false
      return open === undefined ? Errors.invalid("no transaction is open") : end(open)
    })
  }

  #committing<A>(commit: Running<A>, changesIn: (result: A) => number): Running<A> {
    return Effect.suspend(() => {
      this.#isCommitting = true
      const counted = Effect.map(commit, (result) => {
        this.#totals = { commits: this.#totals.commits + 1, changes: this.#totals.changes + changesIn(result) }
        return result
      })
      return Effect.tap(Effect.result(counted), () => Effect.sync(() => this.#isCommitting = false))
    }).pipe(Effect.flatMap((result) => Effect.fromResult(result)))
  }

  #requestsOf(statements: ReadonlyArray<string>): Running<ReadonlyArray<Request>> {
    return Effect.suspend(() => {
      this.#isCommitting = false
      this.#failedStatement = undefined
      const enclosing = this.#open?.transaction.enclosing ??
        { earlier: () => [], ignoresForeignKeys: this.#ignoresForeignKeys }
      return requestsOfBatch(this.#makeRequests, statements.map((sql) => [sql, []] as const), "raw", enclosing)
    }).pipe(
      Effect.map((strings) => strings.flatMap((requests, at) => requests.map((each) => labelled(each, at)))),
      Effect.provideService(SqlClient.SafeIntegers, true)
    )
  }

  /** Returns the first column of an internal query, which sees the open transaction. */
  #texts(sql: string): Running<ReadonlyArray<string>> {
    const read = (request: Request) =>
      this.#open?.transaction.execute(request) ??
        Effect.flatMap(Effect.catch(this.#backend.read(request, {}), Errors.unavailable), Errors.resultSetOf)
    return this.#makeRequests(sql, [], "values").pipe(
      Effect.flatMap(Effect.forEach(read)),
      Effect.map((results) => results.flatMap(({ rows }) => rows.map((row) => String(valuesOf(row)[0]))))
    )
  }

  /** Prepares statements whose results are buffered. */
  #guarded(requests: ReadonlyArray<Request>): Running<Guarded> {
    return Effect.gen({ self: this }, function*() {
      const steps = requests.map(withNumberedKeys)
      const guard = this.#ignoresForeignKeys ? undefined : this.#guard
      const open = this.#open
      if (guard === undefined || !steps.some((step) => guard.covers(step))) return { steps, checks: [] }
      const definitions = open?.definitions ?? (yield* this.#texts(schemaQuery))
      if (open !== undefined) open.definitions = definitions
      return guard.protect(steps, definitions, open?.structural ?? [])
    })
  }

  #autocommit<E>(text: string, requests: ReadonlyArray<Request>, onRows: OnRows<E>): Running<void, E> {
    const settings = requests.map(({ sql }) => assignedTo("foreign_keys", sql))
    const pragma = /foreign_keys/i.test(text) ? wellFormedPragmaOf(tokensOf(text)) : undefined
    if (pragma?.name === "foreign_keys" && !requests.some(isMisread)) {
      if (pragma.argument === undefined) {
        const rows = [[this.#ignoresForeignKeys ? 0n : 1n]]
        return onRows({ columns: [pragma.name], rows, isFirst: true, isLast: true })
      }
      this.#ignoresForeignKeys = settings[0] === false
      this.#guard?.choose(this.#ignoresForeignKeys)
      return Effect.void
    }
    return this.#ignoresForeignKeys && settings.includes(true)
      ? Errors.invalid("foreign keys are off for this session: run PRAGMA foreign_keys = ON separately")
      : this.#runAll(requests, onRows)
  }

  #runAll<E>(requests: ReadonlyArray<Request>, onRows: OnRows<E>): Running<void, E> {
    if (requests.every(({ sql }) => sql === noOp)) return Effect.void
    if (!requests.every(isRead)) {
      const guarded = this.#guarded(requests)
      return Effect.flatMap(guarded, ({ checks, steps }) => this.#write([...steps, ...checks], onRows))
    }
    const query = (view: View, request: Request) =>
      Effect.tapError(stream(view, request, onRows), () => Effect.sync(() => this.#failedStatement = labelOf(request)))
    return Effect.scoped(Effect.flatMap(
      Effect.catch(this.#backend.view(this.#readOptions), Errors.unavailable),
      (view) => Effect.forEach(requests, (request) => query(view, request), { discard: true })
    ))
  }

  #write<E>(steps: ReadonlyArray<Request>, onRows: OnRows<E>): Running<void, E> {
    this.#mayHaveKeptRows = false
    const sent = write(this.#backend, steps, this.#ignoresForeignKeys, (...rejected) => this.#rejected(...rejected))
    return Effect.flatMap(
      this.#committing(Effect.map(sent, (resultSets) => resultsOf(steps, resultSets)), changesOf),
      (all) => Effect.forEach(all, (each) => emit(...each, onRows), { discard: true })
    )
  }

  #rejected(rejection: Rejection, mayHaveKeptRows = false): Running<never> {
    this.#failedStatement = rejection.label
    this.#mayHaveKeptRows = mayHaveKeptRows
    const note = mayHaveKeptRows ? ". The conflict clause FAIL may have kept the rows before the error" : ""
    return Errors.rejected({ ...rejection, message: rejection.message + note }, mayHaveKeptRows)
  }
}
