/** The store of `SqlQueue` under a version of Effect whose job table has a format that `jobTable.ts` does not know. */
import * as Assumptions from "effect-raft/shared/Assumptions"
import * as Effect from "effect/Effect"
import * as PersistedQueue from "effect/persistence/PersistedQueue"

const warning = Assumptions.describe(
  { dependency: "effect", detail: "the table of PersistedQueue" },
  "SqlQueue uses Effect's own store, which polls with writes and reports no metrics"
)

/** Our statements could misread the times in such a table, and run a delayed job immediately. */
export const make = (options: Parameters<typeof PersistedQueue.makeStorageSql>[0]) =>
  Effect.andThen(Effect.logWarning(warning), PersistedQueue.makeStorageSql(options))
