/**
 * Closes all readers while the writer replaces the database file.
 *
 * On Windows, SQLite opens files without `FILE_SHARE_DELETE`, so any connection prevents a rename or deletion. Other
 * systems keep their readers, so that views and snapshots can finish on the old file.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import * as Semaphore from "effect/Semaphore"

/** Tests enable it on other systems too. */
export const IsNeeded = Context.Reference<boolean>("@effect-raft/sql/ExclusiveAccess", {
  defaultValue: () => process.platform === "win32"
})

/** Wraps a call to the writer that replaces the file. */
export type Exclusively = <A>(replace: Effect.Effect<A>) => Effect.Effect<A>

/** `suspend` closes all readers, and starts none until its scope closes. */
export const make = Effect.fnUntraced(
  function*(suspend: Effect.Effect<void, never, Scope>): Effect.fn.Return<Exclusively> {
    if (!(yield* IsNeeded)) return (replace) => replace
    const lock = yield* Semaphore.make(1)
    return (replace) => lock.withPermit(Effect.scoped(Effect.andThen(suspend, replace)))
  }
)
