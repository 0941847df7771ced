/** Orphaned snapshots: files that no record references, but that may be the only copy of entries that the log lost. */
import * as Effect from "effect/Effect"
import { join } from "node:path"
import type { Disk } from "../disk/disk.ts"
import { pathsAt } from "../disk/pathsAt.ts"

export const suffix = ".orphaned"

export const list = (disk: Disk, prefix: string) => pathsAt(disk, prefix, (name) => name.endsWith(suffix))

/** Renames a snapshot file. Only an operator deletes the renamed file. */
export const setAside = Effect.fnUntraced(function*(disk: Disk, directory: string, name: string) {
  const names = yield* disk.list(directory)
  // An operator may have moved the file away since startup.
  if (!names.includes(name)) return
  const path = join(directory, name + suffix)
  yield* disk.rename(join(directory, name), path)
  yield* disk.syncDirectory(directory)
  yield* Effect.logWarning(
    `a snapshot is ahead of the log, after a crash or a loss of log data, and was set aside as ${path}. ` +
      "Delete the file once you have checked that the cluster has lost no writes"
  )
})
