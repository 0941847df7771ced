/**
 * Keeps the retry of an ORM's transaction from repeating a write that its callback made outside the transaction, as on
 * `db` instead of `tx`. See `docs/guide/orm-rules.md`. Promises carry no services, so the attempt travels in
 * an `AsyncLocalStorage`, which Effect preserves for each fiber.
 */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import type { SqlError } from "effect/sql"
import { AsyncLocalStorage } from "node:async_hooks"
import { isDeepStrictEqual } from "node:util"
import { kindOf } from "../../statements/parsing/statementKind.ts"
import { changedTableOf, deletes, isIdempotent, mentions, overwrites } from "../../statements/parsing/writeShape.ts"
import type { Request, ResultSet } from "../../statements/protocol/statement.ts"
import type { MakeRequests } from "../connection/encodeRequest.ts"
import * as Errors from "../connection/errors.ts"
import { mayHaveHappened } from "../connection/writeOutcome.ts"

type Commit = Effect.Effect<ReadonlyArray<ResultSet>, SqlError.SqlError>

/** The caller of a transaction has seen its results before the commit, so it cannot be given earlier ones. */
type Origin = "autocommit" | "transaction"

interface Write {
  readonly statements: ReadonlyArray<Pick<Request, "bigints" | "form" | "params" | "sql">>
  readonly tables: ReadonlyArray<string>
  /** Awaits the result. Undefined once a later write may have undone this one. */
  result: Commit | undefined
}

interface Attempt {
  /** The outside writes of all attempts that may have happened. */
  readonly writes: Set<Write>
  /** Those of earlier attempts whose results this attempt has not reused. */
  readonly earlier: Set<Write>
  /** The queries of this attempt, inside and outside the transaction. */
  readonly reads: Set<string>
  /** Work that outlives the callback, such as a timer, is not restricted. */
  isRunning: boolean
}

/** The attempts whose callbacks enclose the current code, outermost first. */
const enclosing = new AsyncLocalStorage<ReadonlyArray<Attempt>>()

const running = () => enclosing.getStore()?.filter(({ isRunning }) => isRunning) ?? []

/** Drops the result of each write that a later one may have undone, such as a lock that was taken and released. */
const forgetUndone = (writes: ReadonlySet<Write>): void => {
  const [deleted, overwritten] = [new Set<string>(), new Set<string>()]
  for (const write of [...writes].toReversed()) {
    const texts = write.statements.map(({ sql }) => sql)
    const [isDeletion, isOverwrite] = [texts.some(deletes), texts.some(overwrites)]
    for (const table of write.tables) {
      if (!isDeletion && deleted.has(table) || isOverwrite && overwritten.has(table)) write.result = undefined
      if (isDeletion) deleted.add(table)
      if (isOverwrite) overwritten.add(table)
    }
  }
}

/** Wraps the callback of one transaction. Each call of the result is an attempt. */
export const track = <Handle, A>(callback: (handle: Handle) => Promise<A>): (handle: Handle) => Promise<A> => {
  const writes = new Set<Write>()
  return async (handle) => {
    if (writes.size > 0) forgetUndone(writes)
    const attempt: Attempt = { writes, earlier: new Set(writes), reads: new Set(), isRunning: true }
    try {
      // Await inside the storage, because a returned query builder starts only when it is awaited.
      return await enclosing.run([...running(), attempt], async () => await callback(handle))
    } finally {
      attempt.isRunning = false
    }
  }
}

/** Records each query in the attempts that enclose it. */
export const observingReads = (makeRequests: MakeRequests): MakeRequests => (sql, params, form, transaction) => {
  for (const { reads } of running()) if (kindOf(sql) === "read") reads.add(sql)
  return makeRequests(sql, params, form, transaction)
}

const repeated = "a transaction's callback wrote outside the transaction, and now runs again after a conflict. " +
  "The earlier write is not undone, and this one is rejected. Write through the callback's argument (tx, not db), " +
  "or move the write out of the callback"

const recorded = ({ writes }: Attempt, description: Omit<Write, "result">, commit: Commit): Commit => {
  const outcome = Deferred.makeUnsafe<ReadonlyArray<ResultSet>, SqlError.SqlError>()
  const write = { ...description, result: Deferred.await(outcome) }
  writes.add(write)
  return commit.pipe(
    Effect.tapError((error) => Effect.sync(() => mayHaveHappened(error) || writes.delete(write))),
    Effect.onInterrupt(() => Deferred.complete(outcome, Errors.invalid(repeated))),
    Effect.onExit((exit) => Deferred.done(outcome, exit))
  )
}

const once = (attempt: Attempt, origin: Origin, steps: ReadonlyArray<Request>, commit: Commit): Commit =>
  Effect.suspend(() => {
    const statements = steps.map(({ bigints, form, params, sql }) => ({ bigints, form, params, sql }))
    const texts = steps.map(({ sql }) => sql).filter((sql) => kindOf(sql) !== "read" && kindOf(sql) !== "savepoint")
    const tables = [...new Set(texts.map((sql) => changedTableOf(sql) ?? "sqlite_schema"))]
    const earlier = [...attempt.earlier].filter((write) =>
      attempt.writes.has(write) && write.tables.some((table) => tables.includes(table))
    )
    if (earlier.length === 0) return recorded(attempt, { statements, tables }, commit)
    const same = earlier.find((write) => isDeepStrictEqual(write.statements, statements))
    const hasRead = [...attempt.reads].some((sql) => tables.some((table) => mentions(sql, table)))
    const isHarmless = same === undefined ? !hasRead && texts.every(overwrites) : texts.every(isIdempotent)
    if (same?.result !== undefined && origin === "autocommit" && (isHarmless || !hasRead)) {
      attempt.earlier.delete(same)
      return same.result
    }
    if (!isHarmless) return Errors.invalid(repeated)
    for (const write of earlier) write.result = undefined
    return recorded(attempt, { statements, tables }, commit)
  })

/** Runs a commit, unless it would repeat a write of an earlier attempt of an enclosing callback. */
export const guard = (origin: Origin, steps: ReadonlyArray<Request>, commit: () => Commit): Commit =>
  Effect.suspend(() =>
    running().reduce((inner, attempt) => once(attempt, origin, steps, inner), Effect.suspend(commit))
  )
