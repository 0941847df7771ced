/**
 * Change notifications for `sql.reactive` in a remote client.
 *
 * A member numbers the changes of its tables. While the client has reactive queries, it polls for the tables that
 * changed after a cursor. The cursor has a line for each feed that the client has polled, because a load balancer may
 * alternate between members. If a member finds no line of its own, as after a failover, all queries rerun.
 */
import * as Turns from "effect-raft/integration/Turns"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import { type Changes, cursorOf, type RequestHead, type ResponseHead } from "../../statements/protocol/messages.ts"

/** How long a member holds a poll, in milliseconds. The next poll checks again that the member has caught up. */
const maxWait = 10_000

/** How long `peek` waits for the commands that the member has not applied yet, in milliseconds. */
const maxDrainWait = 100

/** A cursor keeps the lines of this many feeds, starting with the latest. */
const maxFeeds = 16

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
  /** Waits until the changes of all commands so far are recorded. */
  drained: Effect.Effect<unknown> = Effect.void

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
      return this.#parse(cursor).seen === this.#revision
        ? Deferred.await(this.#next ??= Deferred.makeUnsafe())
        : Effect.void
    })
    return Effect.map(Effect.timeoutOption(awaitChange, maxWait), () => this.#after(cursor))
  }

  /** Returns the changes after `cursor`, without waiting for another. */
  peek(cursor: string): Effect.Effect<Changes> {
    return Effect.map(Effect.timeoutOption(Effect.exit(this.drained), maxDrainWait), () => this.#after(cursor))
  }

  /** Returns the revision of this feed that the client has seen, or -1, and the lines of other feeds. */
  #parse(cursor: string): { readonly seen: number; readonly others: ReadonlyArray<string> } {
    const lines = cursor === "" ? [] : cursor.split("\n", maxFeeds)
    const own = lines.find((line) => line === `${Number.parseInt(line)} ${this.#id}`)
    return { seen: own === undefined ? -1 : Number.parseInt(own), others: lines.filter((line) => line !== own) }
  }

  #after(previous: string): Changes {
    const { others, seen } = this.#parse(previous)
    const cursor = [`${this.#revision} ${this.#id}`, ...others].slice(0, maxFeeds).join("\n")
    if (!(seen >= this.#forgotten)) return { cursor }
    const tables = [...this.#tables].filter(([, revision]) => revision > seen).map(([table]) => table)
    return { cursor, tables }
  }
}

/** Reports only whether any table has changed. */
export const withoutNames = (changes: Changes): Changes =>
  changes.tables?.length === 0 ? changes : { cursor: changes.cursor }

/** Adds the changes to the reply if the request is a poll. */
export const withChanges = <Reply extends { readonly head: ResponseHead }>(
  request: RequestHead,
  handled: Effect.Effect<Reply>,
  changesAfter: ((cursor: string) => Effect.Effect<Changes>) | undefined
): Effect.Effect<Reply> => {
  const cursor = cursorOf(request)
  if (cursor === undefined || changesAfter === undefined) return handled
  return Effect.flatMap(handled, (reply) =>
    reply.head._tag === "Done"
      ? Effect.map(changesAfter(cursor), (changes) => ({ ...reply, head: { ...reply.head, changes } }))
      : Effect.succeed(reply))
}

export const make: Effect.Effect<ChangeFeed> = Effect.map(Turns.drawTicket, (id) => new ChangeFeed(id))
