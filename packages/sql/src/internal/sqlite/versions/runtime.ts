/** The runtime of this process, and its SQLite version. */
import { DatabaseSync } from "node:sqlite"
import type { Runtime } from "../../statements/protocol/statement.ts"

/** If Node uses a shared SQLite library, `process.versions` has only the version that Node was compiled with. */
const loadedVersion = (): string => {
  using database = new DatabaseSync(":memory:")
  return String(database.prepare("SELECT sqlite_version() AS version").get()?.["version"])
}

export const version = loadedVersion()

const { bun, deno, node } = process.versions

export const runtime: Runtime = { sqlite: version, name: bun ? `Bun ${bun}` : deno ? `Deno ${deno}` : `Node ${node}` }
