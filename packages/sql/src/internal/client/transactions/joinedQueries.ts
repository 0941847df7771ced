/**
 * The queries that join a transaction without its handle: see `enclosing.ts`. Their callers may keep or share a result,
 * as a cache does, so a query fails if it reads a table that the transaction has written.
 *
 * The tables come from `SchemaCopy`. If they are unknown, as after a schema change, a query fails if the committed rows
 * give another result.
 */
import * as Effect from "effect/Effect"
import type { SqlError } from "effect/sql"
import { isDeepStrictEqual } from "node:util"
import type { Backend } from "../../statements/backend.ts"
import { Savepoints } from "../../statements/parsing/savepoints.ts"
import { kindOf } from "../../statements/parsing/statementKind.ts"
import { isDigestOfError } from "../../statements/protocol/resultDigest.ts"
import type { Request, ResultSet, Step } from "../../statements/protocol/statement.ts"
import * as Errors from "../errors/errors.ts"
import type { ClientTransaction, ExecuteAll } from "./clientTransaction.ts"
import { type Definition, definitionsQuery, SchemaCopy } from "./schemaCopy.ts"

const refusal = (what: string) =>
  Errors.invalid(
    `a query of ${what} must go through the transaction that has written it (tx, not db), because its result could ` +
      "outlive a rollback, as in a cache. Use the callback's argument or runEffect, or query before the write"
  )

/** The delays in milliseconds after which a result that may come from a commit in flight is compared again. */
const delays = [5, 20, 80, 320, 1280]

/** What the transactions of a client share. */
export interface Shared {
  readonly backend: Backend
  /** The latest copy. */
  schema?: SchemaCopy
}

export class JoinedQueries {
  readonly #transaction: ClientTransaction
  readonly #shared: Shared
  #schema: SchemaCopy | undefined
  /** The tables that the first `#observed` steps have written. A rollback to a savepoint restores an earlier set. */
  #written: ReadonlySet<string> = new Set()
  #observed = 0
  readonly #savepoints = new Savepoints<ReadonlySet<string>>()
  #areWritesKnown: boolean

  constructor(transaction: ClientTransaction, shared: Shared) {
    this.#transaction = transaction
    this.#shared = shared
    // The copy would report cascades that do not happen.
    this.#areWritesKnown = !transaction.state.ignoresForeignKeys
  }

  executeAll(queries: ReadonlyArray<Request>): Effect.Effect<ReadonlyArray<ResultSet>, SqlError.SqlError> {
    return this.#transaction.exclusively((executeAll) => this.#executeAll(queries, executeAll))
  }

  readonly #executeAll = Effect.fnUntraced(
    { self: this },
    function*(queries: ReadonlyArray<Request>, executeAll: ExecuteAll) {
      const { steps } = this.#transaction.state
      for (
        let step = steps[this.#observed];
        step !== undefined && this.#areWritesKnown;
        step = steps[++this.#observed]
      ) {
        if (kindOf(step.sql) === "change") this.#schema ??= yield* this.#loadSchema(step, executeAll)
        this.#observe(step)
      }
      if (this.#areWritesKnown && this.#written.size === 0) return yield* executeAll(queries)
      const reads = queries.map(({ sql }) => this.#areWritesKnown ? this.#schema?.readBy(sql) : undefined)
      const table = reads.flatMap((tables) => [...tables ?? []]).find((name) => this.#written.has(name))
      if (table !== undefined) return yield* refusal(`the table ${table}`)
      const resultSets = yield* executeAll(queries)
      for (const [at, query] of queries.entries()) {
        if (reads[at] === undefined) yield* this.#compare(query, resultSets[at])
      }
      return resultSets
    }
  )

  #observe(step: Step): void {
    const { resultDigest, sql } = step
    const kind = kindOf(sql)
    const ended = this.#savepoints.observe(step, this.#written)
    if (ended?.verb === "rollback") this.#written = ended.saved
    if (kind === "read" || kind === "savepoint") return
    if (isDigestOfError(resultDigest) && this.#schema?.hasFailClause === false && !/\bfail\b/i.test(sql)) return
    const tables = kind === "change" ? this.#schema?.writtenBy(sql) : undefined
    if (tables === undefined) this.#areWritesKnown = false
    else if (!tables.isSubsetOf(this.#written)) this.#written = this.#written.union(tables)
  }

  /**
   * Reads the schema in the transaction, so that a concurrent change of it is a conflict. Returns undefined after an
   * error, because a member's `allows` may forbid this query.
   */
  #loadSchema({ at, seed }: Step, executeAll: ExecuteAll): Effect.Effect<SchemaCopy | undefined> {
    const shared = this.#shared
    const sql = definitionsQuery
    return Effect.match(executeAll([{ sql, params: [], form: "values", bigints: false, at, seed: `${seed}.schema` }]), {
      onFailure: () => undefined,
      onSuccess: (resultSets) => {
        const definitions = resultSets.flatMap(({ rows }) => rows).map((row): Definition => {
          const [name, type, text] = Object.values(row)
          return [String(name), String(type), String(text)]
        })
        if (!isDeepStrictEqual(definitions, shared.schema?.definitions)) shared.schema = new SchemaCopy(definitions)
        return shared.schema
      }
    })
  }

  /** If a concurrent commit has caused the difference, the validation of the failed attempt reports a conflict. */
  #compare(query: Request, inside: ResultSet | undefined, tries = 0): Effect.Effect<void, SqlError.SqlError> {
    return Effect.flatMap(Effect.catch(this.#shared.backend.read(query, {}), Errors.unavailable), (outside) => {
      if ("rows" in outside && isDeepStrictEqual(outside.rows, inside?.rows, { skipPrototype: true })) {
        return Effect.void
      }
      const delay = this.#transaction.mayHaveReadUncommitted ? delays[tries] : undefined
      return delay === undefined
        ? refusal("uncommitted data")
        : Effect.delay(Effect.suspend(() => this.#compare(query, inside, tries + 1)), delay)
    })
  }
}
