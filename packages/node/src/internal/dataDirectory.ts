/** The layout of a node's data directory. */
import { Failed, StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import { existsSync, readdirSync } from "node:fs"
import { join } from "node:path"

export const attempt = <A>(operation: string, path: string, run: () => A): Effect.Effect<A, StorageError> =>
  Effect.try({ try: run, catch: (cause) => new StorageError({ reason: new Failed({ operation, path, cause }) }) })

export const hasLog = (directory: string) =>
  attempt(
    "readdir",
    directory,
    () => existsSync(directory) && readdirSync(directory).some((name) => /^\d{16}\b.*\.(?:wal|snapshot)$/.test(name))
  )

/** A log directly in the directory, as `FileStorage` and a restore write it, is used in place. */
export const layoutOf = (directory: string) =>
  Effect.map(hasLog(directory), (isFlat) => ({
    log: isFlat ? directory : join(directory, "raft"),
    database: join(directory, "app.db")
  }))
