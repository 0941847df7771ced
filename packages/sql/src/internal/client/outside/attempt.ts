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
import { clausesOf, narrows, spell, type TableKeys, testedColumnsOf } from "../../statements/parsing/writtenRows.ts"
import type { Request, ResultSet } from "../../statements/protocol/statement.ts"
import * as Errors from "../connection/errors.ts"
import { mayHaveHappened } from "../connection/writeOutcome.ts"
import { EarlierWrites } from "./earlierWrites.ts"
import * as Keys from "./tableKeys.ts"
import type { Change, Write } from "./write.ts"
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
    const [before, after] = [clausesOf(request), clausesOf(change.request)]
    const isLockedOut = earlier.effect === "intact" && testedColumnsOf(after).length > 0 &&
      [...after.assignments].some(([column, value]) => spell(value) !== spell(before.assignments.get(column)))
    return !isLockedOut && !narrows(before, after)
  })

export class Attempt {
  readonly #id = Symbol()
  /** The outside writes of all attempts, in the order of their execution. */
  readonly #all: Array<Write>
  readonly #earlier: EarlierWrites
  readonly #keys = new Map<string, TableKeys>()
  /** The queries, inside and outside the transaction. They are parsed only when a retry needs their names. */
  readonly #unparsedReads = new Set<string>()
  readonly #readNames = new Set<string>()
  readonly #replayed = new Set<Write>()
  /** For each table and kind of change, the highest position that has been replayed. */
  readonly #progress = new Map<string, Map<Change["kind"], number>>()
  /** The highest position that this attempt has made, replayed or replaced, by the attempt where it first appeared. */
  readonly #reached = new Map<symbol, number>()
  #sinceLastStatement: Array<Write> = []

  constructor(all: Array<Write>) {
    this.#all = all
    this.#earlier = new EarlierWrites(all)
  }

  /** Notes a statement of the callback. A batch counts as a transaction. */
  observe(sql: string, isInTransaction: boolean): void {
    if (kindOf(sql) === "read") this.#unparsedReads.add(sql)
    if (isInTransaction) this.#sinceLastStatement = []
  }

  onThrow(): void {
    for (const write of this.#sinceLastStatement) write.isCleanup = true
  }

  write(backend: Backend, origin: Origin, requests: ReadonlyArray<Request>, commit: Commit): Commit {
    this.#earlier.catchUp()
    const write = Writes.make(requests, { attempt: this.#id, position: this.#all.length })
    const { changes } = write
    if (!changes.some(({ table }) => this.#earlier.hasDue(table))) {
      this.#reach(write)
      return this.#run(write, commit)
    }
    const same = this.#earlier.identicalTo(write)
    if (same !== undefined && origin === "autocommit" && this.#canReplay(same)) return this.#replay(same)
    // After a read, another value may have been computed from the earlier write's effect.
    const canRunAgain = changes.every(({ isIdempotent, kind, table }) =>
      same === undefined ? kind === "overwrite" && !this.#hasRead(table) : isIdempotent
    )
    if (!canRunAgain) return reject()
    const keyed = Effect.forEach(
      changes,
      (change) => Effect.map(this.#keysOf(backend, change), (keys) => ({ change, keys }))
    )
    return Effect.flatMap(keyed, (keyed) => {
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
    // For each table with a replay before the current write, whether all of those replays were idempotent.
    const replayed = new Map<string, boolean>()
    for (const write of this.#all) {
      if (this.#earlier.isDue(write) && !this.#canLeaveOut(write, replayed)) return false
      if (!this.#replayed.has(write)) continue
      for (const { isIdempotent, table } of write.changes) {
        replayed.set(table, isIdempotent && replayed.get(table) !== false)
      }
    }
    return true
  }

  #canLeaveOut({ changes, isCleanup, place }: Write, replayed: ReadonlyMap<string, boolean>): boolean {
    // The retry has looked for a missing row, and found the one that the earlier attempt created.
    const isFoundDone = !isCleanup &&
      changes.every(({ kind, table }) =>
        this.#hasRead(table) && (!replayed.has(table) || kind === "append" && replayed.get(table))
      )
    if (isFoundDone) return true
    // The write may be the refund of a charge that the retry has replayed.
    if (replayed.size > 0) return false
    if (isCleanup || place.position < (this.#reached.get(place.attempt) ?? 0)) return true
    // The retry may have taken the other branch of an `if`, so that an order is both confirmed and declined.
    return [...this.#reached.values()].every((position) => position <= place.position)
  }

  #hasRead(table: string): boolean {
    for (const sql of this.#unparsedReads) for (const token of tokensOf(sql)) this.#readNames.add(unquoted(token))
    this.#unparsedReads.clear()
    return this.#readNames.has(table)
  }

  #keysOf(backend: Backend, { request, table }: Change): Effect.Effect<TableKeys, SqlError.SqlError> {
    const known = this.#keys.get(table)
    if (known !== undefined) return Effect.succeed(known)
    return Effect.tap(Keys.read(backend, request, table), (keys) => Effect.sync(() => this.#keys.set(table, keys)))
  }

  #canReplay({ changes, effect, place: { position } }: Write): boolean {
    return effect === "intact" && changes.every(({ isIdempotent, kind, table }) => {
      // Two inserts may swap places, but an insert and a delete may not.
      const isReordered = [...this.#progress.get(table) ?? []].some(([other, at]) => other !== kind && at > position)
      return !isReordered && (isIdempotent || !this.#hasRead(table))
    })
  }

  #reach(write: Write): void {
    this.#earlier.settle(write)
    const { attempt, position } = write.place
    this.#reached.set(attempt, Math.max(this.#reached.get(attempt) ?? 0, position))
  }

  #replay(write: Write): Commit {
    this.#reach(write)
    this.#replayed.add(write)
    for (const { kind, table } of write.changes) {
      const progress = this.#progress.get(table) ?? new Map<Change["kind"], number>()
      this.#progress.set(table, progress.set(kind, Math.max(progress.get(kind) ?? 0, write.place.position)))
    }
    return Deferred.await(write.outcome)
  }

  #replace(earlier: Write, write: Write, commit: Commit): Commit {
    this.#reach(earlier)
    write.place = earlier.place
    return Effect.tap(this.#run(write, commit), () => Effect.sync(() => earlier.isVoid = true))
  }

  #run(write: Write, commit: Commit): Commit {
    this.#all.push(write)
    this.#earlier.settle(write)
    this.#sinceLastStatement.push(write)
    return commit.pipe(
      Effect.tapError((error) => Effect.sync(() => write.isVoid ||= !mayHaveHappened(error))),
      Effect.onInterrupt(() => Deferred.complete(write.outcome, reject())),
      Effect.onExit((exit) => Deferred.done(write.outcome, exit))
    )
  }
}
