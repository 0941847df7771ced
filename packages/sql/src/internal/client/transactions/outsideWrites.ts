/**
 * Keeps the retry of an ORM's transaction from repeating a write that its callback made outside the transaction, as on
 * `db` instead of `tx`. See `docs/guide/orm-rules.md`. Promises carry no services, so the attempt travels in
 * an `AsyncLocalStorage`, which Effect preserves for each fiber.
 *
 * The rule: a retry replays the outside writes of earlier attempts, unchanged and in order, and gets their results. No
 * write runs until that replay is complete, and a partial replay cannot commit.
 */
import * as Monotonic from "effect-raft/shared/Monotonic"
import * as PackageCopies from "effect-raft/shared/PackageCopies"
import * as Clock from "effect/Clock"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import type { SqlError } from "effect/sql"
import { AsyncLocalStorage } from "node:async_hooks"
import { isDeepStrictEqual } from "node:util"
import { kindOf } from "../../statements/parsing/statementKind.ts"
import { appends, changedTableOf, isIdempotent, mentions } from "../../statements/parsing/writeShape.ts"
import type { Request, ResultSet } from "../../statements/protocol/statement.ts"
import type { MakeRequests } from "../connection/encodeRequest.ts"
import * as Errors from "../connection/errors.ts"
import { mayHaveHappened } from "../connection/writeOutcome.ts"

type Commit = Effect.Effect<ReadonlyArray<ResultSet>, SqlError.SqlError>

/** The caller of a transaction has seen its results before the commit, so it cannot be given earlier ones. */
type Origin = "autocommit" | "transaction"

interface Write {
  readonly statements: ReadonlyArray<Pick<Request, "bigints" | "form" | "params" | "sql">>
  readonly changes: ReadonlyArray<{ readonly sql: string; readonly table: string; readonly isAppend: boolean }>
  readonly result: Commit
}

interface Attempt {
  /** The outside writes of all attempts that may have happened, in order. */
  readonly writes: Set<Write>
  /** Those that this attempt has made or replayed. The others are due. */
  readonly seen: Map<Write, "made" | "replayed">
  /** The queries of this attempt, inside and outside the transaction. */
  readonly reads: Set<string>
  /** When the rule stops applying to work that outlives the callback, such as a timer. */
  until: number
}

/** If one branch of `Promise.all` fails, the others continue. The rule covers them for this many milliseconds. */
const afterFailure = 60_000

const now = () => Monotonic.nowOf(Clock.Clock.defaultValue())

/** The attempts whose callbacks enclose the current code, outermost first. A callback may write through any client. */
const enclosing = PackageCopies.stateOf(
  globalThis,
  "sql/enclosingAttempts",
  () => new AsyncLocalStorage<ReadonlyArray<Attempt>>()
)

const running = () => enclosing.getStore()?.filter(({ until }) => now() < until) ?? []

const dueIn = ({ seen, writes }: Attempt): ReadonlyArray<Write> => [...writes].filter((write) => !seen.has(write))

/** Wraps the callback of one transaction. Each call of the result is an attempt. */
export const track = <Handle, A>(callback: (handle: Handle) => Promise<A>): (handle: Handle) => Promise<A> => {
  const writes = new Set<Write>()
  return async (handle) => {
    const attempt: Attempt = { writes, seen: new Map(), reads: new Set(), until: Infinity }
    try {
      // Await inside the storage, because a returned query builder starts only when it is awaited.
      const result = await enclosing.run([...running(), attempt], async () => await callback(handle))
      // A write that was left out may have undone one that was replayed.
      const isPartial = [...attempt.seen.values()].includes("replayed") && dueIn(attempt).length > 0
      if (isPartial) return await Effect.runPromise(Errors.invalid(repeated))
      attempt.until = -Infinity
      return result
    } finally {
      attempt.until = Math.min(attempt.until, now() + afterFailure)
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

const recorded = ({ seen, writes }: Attempt, statements: Write["statements"], commit: Commit): Commit => {
  const outcome = Deferred.makeUnsafe<ReadonlyArray<ResultSet>, SqlError.SqlError>()
  const write = { statements, changes: changesOf(statements), result: Deferred.await(outcome) }
  writes.add(write)
  seen.set(write, "made")
  return commit.pipe(
    Effect.tapError((error) => Effect.sync(() => mayHaveHappened(error) || writes.delete(write))),
    Effect.onInterrupt(() => Deferred.complete(outcome, Errors.invalid(repeated))),
    Effect.onExit((exit) => Deferred.done(outcome, exit))
  )
}

const changesOf = (statements: Write["statements"]): Write["changes"] =>
  statements.filter(({ sql }) => kindOf(sql) !== "read" && kindOf(sql) !== "savepoint")
    .map(({ sql }) => ({ sql, table: changedTableOf(sql) ?? "sqlite_schema", isAppend: appends(sql) }))

/** Whether the retry has read the write's effect too early, or may no longer have it, as with a released lock. */
const isStale = (write: Write, later: ReadonlyArray<Write>, reads: ReadonlySet<string>): boolean =>
  write.changes.some(({ isAppend, sql, table }) =>
    !isIdempotent(sql) && [...reads].some((read) => mentions(read, table)) ||
    later.some(({ changes }) => changes.some((other) => other.table === table && !(isAppend && other.isAppend)))
  )

const once = (attempt: Attempt, origin: Origin, steps: ReadonlyArray<Request>, commit: Commit): Commit =>
  Effect.suspend(() => {
    const statements = steps.map(({ bigints, form, params, sql }) => ({ bigints, form, params, sql }))
    const [next, ...later] = dueIn(attempt)
    if (next === undefined) return recorded(attempt, statements, commit)
    const isReplay = origin === "autocommit" && isDeepStrictEqual(next.statements, statements)
    if (!isReplay || isStale(next, later, attempt.reads)) return Errors.invalid(repeated)
    attempt.seen.set(next, "replayed")
    return next.result
  })

/** Runs a commit, unless it would repeat a write of an earlier attempt of an enclosing callback. */
export const guard = (origin: Origin, steps: ReadonlyArray<Request>, commit: () => Commit): Commit =>
  Effect.suspend(() =>
    running().reduce((inner, attempt) => once(attempt, origin, steps, inner), Effect.suspend(commit))
  )

/** Whether `guard` has to see the writes of the current code. */
export const isGuarded = (): boolean => running().length > 0
