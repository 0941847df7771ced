/** The layout of a node's data directory. */
import * as FileStorage from "@effect-raft/storage/FileStorage"
import { Failed, type Storage, StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import { existsSync, readdirSync } from "node:fs"
import { join } from "node:path"
import type { Layers } from "./settings.ts"

export const attempt = <A>(operation: string, path: string, run: () => A): Effect.Effect<A, StorageError> =>
  Effect.try({ try: run, catch: (cause) => new StorageError({ reason: new Failed({ operation, path, cause }) }) })

export const hasLog = (directory: string) =>
  attempt(
    "readdir",
    directory,
    () => existsSync(directory) && readdirSync(directory).some((name) => /^\d{16}\b.*\.(?:wal|snapshot)$/.test(name))
  )

/** A log directly in the directory, as `FileStorage` and a restore write it, is used in place. */
export const layoutOf = <E, R>(directory: string, given: Layers<never, never, E, R>["storage"]) =>
  Effect.map(hasLog(directory), (isFlat) => {
    const log = isFlat ? directory : join(directory, "raft")
    const storage: Layer.Layer<Storage, E | StorageError, R> = typeof given === "function"
      ? given(directory)
      : given ?? FileStorage.layer({ directory: log })
    return { log, storage, database: join(directory, "app.db") }
  })
