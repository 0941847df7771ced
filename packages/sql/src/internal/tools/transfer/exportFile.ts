/** Converts a replica in a workspace to a plain SQLite file, and publishes it. */
import * as Effect from "effect/Effect"
import { rmSync } from "node:fs"
import type { Check } from "../../sqlite/integrity/integrity.ts"
import { startTasks } from "./taskProcess.ts"
import type { Workspace } from "./workspace.ts"

export const exportFile = Effect.fnUntraced(
  function*({ path, publish, step }: Workspace, replica: string, check?: Check) {
    const plain = path("plain")
    const run = yield* startTasks(plain)
    const warnings = yield* step("rebuilding indexes", run("makePlain", replica))
    // Compaction drops the free pages, which still hold the content of the internal tables and of deleted rows.
    yield* step("writing the database", run("compact", replica, plain), plain)
    rmSync(replica)
    const stale = yield* step("checking the database", run("checkPlain", plain, check))
    return { size: yield* publish(plain), warnings: [...warnings, ...stale] }
  }
)
