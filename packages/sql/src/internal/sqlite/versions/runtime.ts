/** The runtime of this process, and its SQLite version. */
import { DatabaseSync } from "node:sqlite"
import type { Runtime } from "../../statements/protocol/statement.ts"
import { closing } from "../briefAccess.ts"

/** If Node uses a shared SQLite library, `process.versions` has only the version that Node was compiled with. */
const loadedVersion = (): string => closing(new DatabaseSync(":memory:"), (database) => {
  return String(database.prepare("SELECT sqlite_version() AS version").get()?.["version"])
})

export const version = loadedVersion()

const { bun, deno, node } = process.versions

export const runtime: Runtime = { sqlite: version, name: bun ? `Bun ${bun}` : deno ? `Deno ${deno}` : `Node ${node}` }

/**
 * Why this runtime cannot examine statements, as a replica, an import and the console's writes do. Undefined if it can.
 */
export const whyUnsupported = (): string | undefined =>
  "setAuthorizer" in DatabaseSync.prototype
    ? undefined
    : `@effect-raft/sql needs Node 26.15 or later: this one, ${process.version}, has no DatabaseSync.setAuthorizer`
