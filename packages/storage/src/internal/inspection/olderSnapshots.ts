/** Opens the snapshots that `snapshotsKept` retains in a directory. Read-only. */
import { Membership } from "effect-raft/engine"
import { snapshotBytes } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import { join } from "node:path"
import type { Disk } from "../disk/disk.ts"
import * as FileStats from "../disk/fileStats.ts"
import { CurrentSnapshot } from "../snapshots/currentSnapshot.ts"
import * as SnapshotNames from "../snapshots/snapshotNames.ts"

/** Placeholders for a snapshot's term and membership. The file name omits them, and reading does not need them. */
const unknown = { term: 0, membership: Membership.make([]) }

/** Opens the snapshots before index `current`. Skips unreadable files, which the node may have just deleted. */
export const open = Effect.fnUntraced(function*(disk: Disk, directory: string, seed: number, current: number) {
  const scope = yield* Effect.scope
  const named = (yield* disk.list(directory)).toSorted().flatMap((name) => SnapshotNames.parse(name) ?? [])
  const older = named.filter(({ index }) => index < current).map((each) => ({ ...unknown, ...each }))
  const files = yield* Effect.forEach(
    older,
    (snapshot) => Effect.orElseSucceed(CurrentSnapshot.open(disk, directory, seed, snapshot, scope), () => undefined)
  )
  return files.filter((file) => file !== undefined).map((file) => ({
    index: file.snapshot.index,
    takenAt: FileStats.modifiedAt(join(directory, SnapshotNames.nameOf(file.snapshot.index, file.snapshot))),
    bytes: snapshotBytes({ readSnapshot: (_, offset, length) => file.read(offset, length) }, file.snapshot)
  }))
})
