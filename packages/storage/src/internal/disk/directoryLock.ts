/** The lock on a node's directory. It is a `Context.Reference` so that tests with a simulated disk can replace it. */
import { Locked, StorageError } from "effect-raft/Storage"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { join } from "node:path"
import { failed } from "./file.ts"
import { isBusy, lockFile } from "./lockFile.ts"

export interface DirectoryLock {
  /** Locks the directory until the scope closes. Fails with `Locked` if the lock is already held. */
  readonly acquire: (directory: string) => Effect.Effect<void, StorageError, Scope.Scope>
}

const sqlite: DirectoryLock = {
  acquire: (directory) => {
    const path = join(directory, "lock")
    const locked = Effect.try({
      try: () => lockFile(path),
      catch: (cause) =>
        isBusy(cause) ? new StorageError({ reason: new Locked({ path: directory }) }) : failed("lock", path, cause)
    })
    return Effect.asVoid(Effect.acquireRelease(locked, (database) => Effect.sync(() => database.close())))
  }
}

export const DirectoryLock = Context.Reference<DirectoryLock>("@effect-raft/storage/DirectoryLock", {
  defaultValue: () => sqlite
})
