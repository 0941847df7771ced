/**
 * Change notifications for `sql.reactive` in a remote client.
 *
 * A member numbers the changes of its tables. While the client has reactive queries, it long-polls one member for the
 * tables that changed after a cursor. If the member does not know the cursor, as after a failover, all queries rerun.
 */
import * as Turns from "effect-raft/shared/Turns"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as RcRef from "effect/RcRef"
import * as Reactivity from "effect/reactivity/Reactivity"
import { withKey } from "../../client/connection/reactiveQuery.ts"
import type { Failover } from "../../client/remote/failover.ts"
import { optimisticRead } from "../../statements/backend.ts"
import type { Changes } from "../../statements/protocol/messages.ts"

/** How long a member holds a poll, in milliseconds. The next poll checks again that the member has caught up. */
const maxWait = 10_000

/** The maximum total length of the table names that a member remembers. */
const maxNamesLength = 256 * 1024

/**
 * The client's delay after a poll, in milliseconds. The delay after a success lets changes accumulate into one batch.
 */
const delays = { success: 20, failure: 1000 }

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

/** A key that is added to every reactive query, so invalidating it reruns them all. No table can have this name. */
const anyTable = "effect_raft any table"

/** Invalidates the changed tables until it is interrupted. Opens `started` after the first poll. */
const follow = Effect.fnUntraced(function*(members: Failover, reactivity: Reactivity.Reactivity, started: Latch.Latch) {
  let cursor = ""
  while (true) {
    // All queries wait for the first poll, so make it a stale read, which needs no leader.
    const options = cursor === "" ? { consistency: "stale" as const } : optimisticRead
    const { head } = yield* members.send({ _tag: "CatchUp", options, changesAfter: cursor }, [])
    const isDone = head._tag === "Done" && head.refusal === undefined
    // A member on 0.4.0 reports no changes, so all queries rerun after each poll.
    const changes = isDone ? head.changes : undefined
    if (isDone && started.isOpen()) reactivity.invalidateUnsafe(changes?.tables ?? [anyTable])
    cursor = changes?.cursor ?? cursor
    yield* started.open
    yield* Effect.sleep(changes === undefined ? delays.failure : delays.success)
  }
})

/** Returns the application's `Reactivity`, whose queries also rerun when the database changes. */
export const subscribe = Effect.fnUntraced(function*(members: Failover) {
  const reactivity = yield* Reactivity.Reactivity
  const subscription = yield* RcRef.make({
    acquire: Effect.tap(Latch.make(), (started) => Effect.forkScoped(follow(members, reactivity, started)))
  })
  return Reactivity.Reactivity.of({
    ...reactivity,
    query: (keys, effect) =>
      Effect.flatMap(
        RcRef.get(subscription),
        (started) => reactivity.query(withKey(keys, anyTable), started.whenOpen(effect))
      )
  })
})
