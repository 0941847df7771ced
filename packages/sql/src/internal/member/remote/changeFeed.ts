/**
 * Change notifications for `sql.reactive` in a remote client.
 *
 * A member numbers the changes of its tables. While the client has reactive queries, it long-polls one member for the
 * tables that changed after a cursor. If the member does not know the cursor, as after a failover, all queries rerun.
 */
import * as Turns from "effect-raft/integration/Turns"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import type { Changes } from "../../statements/protocol/messages.ts"

/** How long a member holds a poll, in milliseconds. The next poll checks again that the member has caught up. */
const maxWait = 10_000

/** The maximum total length of the table names that a member remembers. */
const maxNamesLength = 256 * 1024

/** A member's record of changed tables. */
export class ChangeFeed {
  /** Distinguishes this feed's cursors from those of other members and earlier starts. */
  readonly #id: string
  /** Completed by the next change. It exists only if a poll has waited since the last change. */
  #next: Deferred.Deferred<void> | undefined
  /** The revision of each table's latest change. Changes up to revision `#forgotten` have been evicted. */
  readonly #tables = new Map<string, number>()
  #namesLength = 0
  #revision = 0
  #forgotten = 0
  /** Called at the start of each poll. */
  onPoll: (() => void) | undefined

  constructor(id: string) {
    this.#id = id
  }

  /** Whether a poll may be waiting for the next change. */
  get isAwaited(): boolean {
    return this.#next !== undefined
  }

  record(tables: ReadonlyArray<string>): void {
    this.#revision++
    for (const table of tables) {
      if (!this.#tables.has(table)) this.#namesLength += table.length
      this.#tables.set(table, this.#revision)
    }
    if (this.#namesLength > maxNamesLength) {
      this.#tables.clear()
      this.#namesLength = 0
      this.#forgotten = this.#revision
    }
    const next = this.#next
    this.#next = undefined
    if (next !== undefined) Deferred.doneUnsafe(next, Effect.void)
  }

  /** Returns the changes after `cursor`. If there are none, waits up to `maxWait` for one. */
  poll(cursor: string): Effect.Effect<Changes> {
    const awaitChange = Effect.suspend(() => {
      this.onPoll?.()
      return cursor === this.#cursor ? Deferred.await(this.#next ??= Deferred.makeUnsafe()) : Effect.void
    })
    return Effect.map(Effect.timeoutOption(awaitChange, maxWait), () => this.#after(cursor))
  }

  get #cursor(): string {
    return `${this.#revision} ${this.#id}`
  }

  #after(cursor: string): Changes {
    const seen = Number.parseInt(cursor)
    if (cursor !== `${seen} ${this.#id}` || seen < this.#forgotten) return { cursor: this.#cursor }
    const tables = [...this.#tables].filter(([, revision]) => revision > seen).map(([table]) => table)
    return { cursor: this.#cursor, tables }
  }
}

export const make: Effect.Effect<ChangeFeed> = Effect.map(Turns.drawTicket, (id) => new ChangeFeed(id))
