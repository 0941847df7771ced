/**
 * The directory that a restoration writes to. It is empty before, and again if the restoration fails.
 */
import * as Effect from "effect/Effect"
import { existsSync } from "node:fs"
import { readdir, rm, rmdir } from "node:fs/promises"
import { dirname, join } from "node:path"
import { Disk } from "../disk/disk.ts"
import { isLocked } from "../disk/lockFile.ts"
import * as Inspect from "../inspection/inspect.ts"
import { lockOf } from "../sqlite/databaseFiles.ts"
import * as InterruptedRestore from "./interruptedRestore.ts"

/** The database of a restored node. */
export const databaseIn = (directory: string): string => join(directory, "node.db")

/** Entries that a new file system has in its root directory. */
const ofTheSystem = ["lost+found"]

/** The names in the directory. None if it does not exist. */
export const namesIn = Effect.fnUntraced(function*(directory: string) {
  const disk = yield* Disk
  const names = (yield* disk.exists(directory)) ? yield* disk.list(directory) : []
  return names.filter((name) => !ofTheSystem.includes(name))
})

/** The names of all files that a storage can have before its restoration is finished. */
const written = {
  file: /^(lock|\d{16}\.wal(\.draft)?|(taken|received)\.draft|\d{16}-\d+-[0-9a-f]{8}\.snapshot)$/,
  sqlite: /^node\.db(-wal|-shm|-journal|-lock)?$/
}

/**
 * The first of these names that cannot belong to an interrupted restoration. Undefined if all belong to the same one.
 */
export const strayAmong = (names: ReadonlyArray<string>): string | undefined => {
  const isOwn = Object.values(written).find((pattern) => names.some((name) => pattern.test(name)))
  return names.find((name) => isOwn?.test(name) !== true)
}

/** Whether the storage in the directory is an interrupted restoration, and no node runs on it. */
export const isInterrupted = (directory: string): Effect.Effect<boolean> =>
  Effect.scoped(Inspect.inspect(directory)).pipe(
    Effect.map(({ recovered }) => {
      const isInUse = [join(directory, "lock"), lockOf(databaseIn(directory))].some(isLocked)
      return InterruptedRestore.isIn(recovered) && !isInUse
    }),
    Effect.orElseSucceed(() => false)
  )

/**
 * Deletes what a restoration has written to the directory, to a storage of one of these kinds, and nothing else. Errors
 * do not matter: what remains is found by the next restoration.
 */
export const clear = (
  directory: string,
  kinds: ReadonlyArray<keyof typeof written> = ["file", "sqlite"]
): Effect.Effect<void> =>
  Effect.ignore(Effect.tryPromise(async () => {
    for (const name of await readdir(directory)) {
      if (kinds.some((kind) => written[kind].test(name))) await rm(join(directory, name))
    }
  }))

/** The directory and those above it that do not exist yet. */
export const missing = (directory: string): ReadonlyArray<string> =>
  existsSync(directory) ? [] : [directory, ...missing(dirname(directory))]

/** Deletes those of the directories that are empty. */
export const removeEmpty = (directories: ReadonlyArray<string>): Effect.Effect<void> => {
  const innermostFirst = [...new Set(directories)].sort((left, right) => right.length - left.length)
  return Effect.forEach(innermostFirst, (directory) => Effect.ignore(Effect.tryPromise(() => rmdir(directory))), {
    discard: true
  })
}
