/** The target directory of a restore. It must be empty beforehand, and is emptied again if the restore fails. */
import * as Effect from "effect/Effect"
import { readdir, rm, rmdir } from "node:fs/promises"
import { join } from "node:path"
import { Disk } from "../disk/disk.ts"
import { isLocked } from "../disk/lockFile.ts"
import * as Inspect from "../inspection/inspect.ts"
import { lockOf } from "../sqlite/databaseFiles.ts"
import * as InterruptedRestore from "./interruptedRestore.ts"

export const databaseIn = (directory: string): string => join(directory, "node.db")

/** Entries that a new file system has in its root directory. */
const systemEntries = ["lost+found"]

/** Lists the directory. Returns an empty list if it does not exist. */
export const namesIn = Effect.fnUntraced(function*(directory: string) {
  const disk = yield* Disk
  const names = (yield* disk.exists(directory)) ? yield* disk.list(directory) : []
  return names.filter((name) => !systemEntries.includes(name))
})

/** Patterns for all files that a storage can contain before its restore finishes. */
const filePatterns = {
  file: /^(lock|\d{16}\.wal(\.draft)?|(taken|received)\.draft|\d{16}-\d+-[0-9a-f]{8}\.snapshot)$/,
  sqlite: /^node\.db(-wal|-shm|-journal|-lock)?$/
}

/**
 * Returns the first file that is not a leftover of an interrupted restore. A restore uses one storage backend, so a
 * file of a second backend is not a leftover.
 */
export const strayAmong = (names: ReadonlyArray<string>): string | undefined => {
  const ownPattern = Object.values(filePatterns).find((pattern) => names.some((name) => pattern.test(name)))
  return names.find((name) => ownPattern?.test(name) !== true)
}

/** Whether the directory contains an interrupted restore that no running node is using. */
export const isInterrupted = (directory: string): Effect.Effect<boolean> =>
  Effect.scoped(Inspect.inspect(directory)).pipe(
    Effect.map(({ recovered }) => {
      const isInUse = [join(directory, "lock"), lockOf(databaseIn(directory))].some(isLocked)
      return InterruptedRestore.matches(recovered) && !isInUse
    }),
    Effect.orElseSucceed(() => false)
  )

/**
 * Deletes only the files that a restore creates for the backends in `kinds`. Errors are ignored, because the next
 * restore detects leftover files.
 */
export const clear = (
  directory: string,
  kinds: ReadonlyArray<keyof typeof filePatterns> = ["file", "sqlite"]
): Effect.Effect<void> =>
  Effect.ignore(Effect.tryPromise(async () => {
    for (const name of await readdir(directory)) {
      if (kinds.some((kind) => filePatterns[kind].test(name))) await rm(join(directory, name))
    }
  }))

export const removeEmpty = (directories: ReadonlyArray<string>): Effect.Effect<void> => {
  const innermostFirst = [...new Set(directories)].sort((left, right) => right.length - left.length)
  return Effect.forEach(innermostFirst, (directory) => Effect.ignore(Effect.tryPromise(() => rmdir(directory))), {
    discard: true
  })
}
