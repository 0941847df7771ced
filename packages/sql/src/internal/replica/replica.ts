/** A handle to a member's database, in this thread or in worker threads. */
import type { Readers } from "../client/localBackend.ts"
import type { Database } from "../database/database.ts"
import type { ApplyPipeline } from "../workers/applyPipeline.ts"
import type { Call } from "../workers/calls.ts"

export interface Replica {
  readonly call: Call<Database>
  readonly readers: Readers
  /** Absent if the database is in this thread. */
  readonly pipeline?: ApplyPipeline
  /** Must be called after a restore has replaced the database. */
  readonly onReplaced: () => void
}
