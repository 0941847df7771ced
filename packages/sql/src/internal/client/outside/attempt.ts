/**
 * The rule for the writes that one attempt of a callback makes outside its transaction. Each write runs as a new one,
 * replays an earlier result, replaces an earlier write to the same rows, or fails. See `docs/guide/orm-rules.md`.
 */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import type { SqlError } from "effect/sql"
import type { Backend } from "../../statements/backend.ts"
import { tokensOf, unquoted } from "../../statements/parsing/scanner.ts"
import { kindOf } from "../../statements/parsing/statementKind.ts"
import { clausesOf, narrows, spell, testedColumnsOf } from "../../statements/parsing/writtenRows.ts"
import type { Request, ResultSet } from "../../statements/protocol/statement.ts"
import * as Errors from "../errors/errors.ts"
import { mayHaveHappened } from "../errors/writeOutcome.ts"
import { EarlierWrites } from "./earlierWrites.ts"
import { canLeaveOut } from "./omittedWrites.ts"
import * as Tables from "./tableSchema.ts"
import type { Change, Course, Write } from "./write.ts"
import * as Writes from "./write.ts"

export type Commit = Effect.Effect<ReadonlyArray<ResultSet>, SqlError.SqlError>

/** The caller of a transaction has seen its results before the commit, so it cannot be given earlier ones. */
export type Origin = "autocommit" | "transaction"

export const advice = "Write through the callback's argument (tx, not db), or move the write out of the callback"

export const reject = () =>
  Errors.invalid(
    "a transaction's callback wrote outside the transaction, and now runs again after a conflict. " +
      `The earlier write is not undone, and this one is rejected. ${advice}`
  )

/** Whether `later` leaves nothing of `earlier`. A lock that is held under the earlier token would keep that token. */
const covers = (later: Write, earlier: Write): boolean =>
  earlier.effect !== "unrepeatable" && earlier.changes.every(({ request }, at) => {
    const change = later.changes[at]
    if (change === undefined) return false
    const before = clausesOf(request)
    const after = clausesOf(change.request)
    const isLockedOut = earlier.effect === "intact" && testedColumnsOf(after).length > 0 &&
      [...after.assignments].some(([column, value]) => spell(value) !== spell(before.assignments.get(column)))
    return !isLockedOut && !narrows(before, after)
  })

export class Attempt {
  readonly #course: Course = { statements: 0, hasThrown: false }
  /** The outside writes of all attempts, in the order of their execution. */
  readonly #all: Array<Write>
  readonly #earlier: EarlierWrites
  readonly #schemas: Map<string, Tables.Schema>
  /** The queries, inside and outside the transaction. They are parsed only when a retry needs their names. */
  readonly #unparsedReads = new Set<string>()
  readonly #readNames = new Set<string>()
  /** For each table and kind of change, the highest position that has been replayed. */
  readonly #progress = new Map<string, Map<Change["kind"], number>>()

  constructor(all: Array<Write>, schemas: Map<string, Tables.Schema>) {
    this.#schemas = schemas
    this.#all = all
    this.#earlier = new EarlierWrites(all)
  }

  /** Notes a statement of the callback. A batch counts as a transaction. */
  observe(sql: string, isInTransaction: boolean): void {
    if (kindOf(sql) === "read") this.#unparsedReads.add(sql)
    if (isInTransaction) this.#course.statements++
  }

  onThrow(): void {
    this.#course.hasThrown = true
  }

  write(backend: Backend, origin: Origin, requests: ReadonlyArray<Request>, commit: Commit): Commit {
    this.#earlier.catchUp()
    const attempt = this.#course
    const write = Writes.make(requests, { attempt, statements: attempt.statements, position: this.#all.length })
    const { changes } = write
    if (!changes.some(({ table }) => this.#earlier.hasDue(table))) return this.#run(write, commit)
    const same = this.#earlier.identicalTo(write)
    if (same !== undefined && origin === "autocommit" && this.#canReplay(same)) return this.#replay(same)
    // After a read, another value may have been computed from the earlier write's effect.
    const canRunAgain = changes.every(({ isIdempotent, kind, table }) =>
      same === undefined ? kind === "overwrite" && !this.#hasRead(table) : isIdempotent
    )
    if (!canRunAgain) return reject()
    const keyed = Effect.forEach(
      changes,
      (change) => Effect.map(this.#schemaOf(backend, change), (keys) => ({ change, keys }))
    )
    return Effect.flatMap(keyed, (keyed) => {
      if (keyed.some(({ change, keys }) => Tables.hasSideEffect(change, keys))) return reject()
      const matches = keyed.map(({ change, keys }) => this.#earlier.match(change, keys))
      const replaced = this.#earlier.identicalTo(write) ?? matches[0]?.write
      if (!matches.every(({ isKnown }) => isKnown) || replaced !== undefined && !covers(write, replaced)) {
        return reject()
      }
      for (const { table } of changes) this.#earlier.overtake(table)
      return replaced === undefined ? this.#run(write, commit) : this.#replace(replaced, write, commit)
    })
  }

  /** Whether the attempt may commit without the earlier writes that it has left out. */
  canCommit(): boolean {
    const writes = this.#all.filter(({ isVoid }) => !isVoid)
    return canLeaveOut(writes, this.#earlier.isDue, (table) => this.#hasRead(table), this.#schemas)
  }

  #hasRead(table: string): boolean {
    for (const sql of this.#unparsedReads) for (const token of tokensOf(sql)) this.#readNames.add(unquoted(token))
    this.#unparsedReads.clear()
    return this.#readNames.has(table)
  }

  #schemaOf(backend: Backend, { request, table }: Change): Effect.Effect<Tables.Schema, SqlError.SqlError> {
    const known = this.#schemas.get(table)
    if (known !== undefined) return Effect.succeed(known)
    return Effect.tap(Tables.read(backend, request, table), (read) => Effect.sync(() => this.#schemas.set(table, read)))
  }

  #canReplay({ changes, effect, place: { position } }: Write): boolean {
    return effect === "intact" && changes.every(({ isIdempotent, kind, table }) => {
      // Two inserts may swap places, but an insert and a delete may not.
      const isReordered = [...this.#progress.get(table) ?? []].some(([other, at]) => other !== kind && at > position)
      return !isReordered && (isIdempotent || !this.#hasRead(table))
    })
  }

  #replay(write: Write): Commit {
    this.#earlier.settle(write)
    for (const { kind, table } of write.changes) {
      const progress = this.#progress.get(table) ?? new Map<Change["kind"], number>()
      this.#progress.set(table, progress.set(kind, Math.max(progress.get(kind) ?? 0, write.place.position)))
    }
    return Deferred.await(write.outcome)
  }

  #replace(earlier: Write, write: Write, commit: Commit): Commit {
    this.#earlier.settle(earlier)
    write.place = earlier.place
    return Effect.tap(this.#run(write, commit), () => Effect.sync(() => earlier.isVoid = true))
  }

  #run(write: Write, commit: Commit): Commit {
    this.#all.push(write)
    this.#earlier.settle(write)
    return commit.pipe(
      Effect.tap((results) => Effect.sync(() => write.hasMissed = Writes.hasMissed(write, results))),
      Effect.tapError((error) => Effect.sync(() => write.isVoid ||= !mayHaveHappened(error))),
      Effect.onInterrupt(() => Deferred.complete(write.outcome, reject())),
      Effect.onExit((exit) => Deferred.done(write.outcome, exit))
    )
  }
}
