/** Opens and verifies the snapshots that `snapshotsKept` retains in a directory. Read-only. */
import { Membership } from "effect-raft/engine"
import { snapshotBytes, type StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { join } from "node:path"
import type { Disk } from "../disk/disk.ts"
import { codeOf } from "../disk/file.ts"
import * as FileStats from "../disk/fileStats.ts"
import { CurrentSnapshot } from "../snapshots/currentSnapshot.ts"
import * as SnapshotNames from "../snapshots/snapshotNames.ts"
import { collectDamage } from "./inspectionResult.ts"

/** Placeholders for a snapshot's term and membership. The file name omits them, and reading does not need them. */
const unknown = { term: 0, membership: Membership.make([]) }

const list = Effect.fnUntraced(function*(disk: Disk, directory: string, current: number) {
  const named = (yield* disk.list(directory)).toSorted().flatMap((name) => SnapshotNames.parse(name) ?? [])
  return named.filter(({ index }) => index < current).map((each) => ({ ...unknown, ...each }))
})

const bytesOf = (file: CurrentSnapshot) =>
  snapshotBytes({ readSnapshot: (_, offset, length) => file.read(offset, length) }, file.snapshot)

/** Returns the first corruption in each snapshot before index `current`. Skips files that the node has just deleted. */
export const verify = Effect.fnUntraced(function*(disk: Disk, directory: string, seed: number, current: number) {
  const found: Array<StorageError> = []
  for (const snapshot of yield* list(disk, directory, current)) {
    yield* Effect.scope.pipe(
      Effect.flatMap((scope) => CurrentSnapshot.open(disk, directory, seed, snapshot, scope)),
      Effect.flatMap((file) => Stream.runDrain(bytesOf(file))),
      Effect.scoped,
      Effect.catchIf((error) => codeOf(error) === "ENOENT", () => Effect.void),
      collectDamage(found)
    )
  }
  return found
})

/** Opens the snapshots before index `current`. Skips unreadable files, which the node may have just deleted. */
export const open = Effect.fnUntraced(function*(disk: Disk, directory: string, seed: number, current: number) {
  const scope = yield* Effect.scope
  const files = yield* Effect.forEach(
    yield* list(disk, directory, current),
    (snapshot) => Effect.orElseSucceed(CurrentSnapshot.open(disk, directory, seed, snapshot, scope), () => undefined)
  )
  return files.filter((file) => file !== undefined).map((file) => ({
    index: file.snapshot.index,
    takenAt: FileStats.modifiedAt(join(directory, SnapshotNames.nameOf(file.snapshot.index, file.snapshot))),
    bytes: bytesOf(file)
  }))
})
