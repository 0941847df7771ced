/**
 * Reads snapshot files without the log, which may have lost the records that reference them. A file's name has the
 * snapshot's index, size and checksum.
 */
import * as Checksum from "effect-raft/shared/Checksum"
import type { SnapshotTaken } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { basename, join } from "node:path"
import { Disk } from "../disk/disk.ts"
import { codeOf, corrupt } from "../disk/file.ts"
import * as OrphanedSnapshots from "../snapshots/orphanedSnapshots.ts"
import * as SnapshotFile from "../snapshots/snapshotFile.ts"
import * as SnapshotNames from "../snapshots/snapshotNames.ts"
import { isDamage } from "./inspectionResult.ts"

export interface Named extends SnapshotTaken {
  readonly path: string
  readonly index: number
  /** Whether the node has set the file aside. */
  readonly isOrphaned: boolean
}

/** Parses the path of a snapshot file. Undefined for any other file. */
export const parse = (path: string): Named | undefined => {
  const name = basename(path, OrphanedSnapshots.suffix)
  const parsed = SnapshotNames.parse(name)
  return parsed === undefined || parsed.size === 0
    ? undefined
    : { ...parsed, path, isOrphaned: name !== basename(path) }
}

/** Lists the snapshot files of a directory, oldest first. */
export const list = Effect.fnUntraced(function*(directory: string) {
  return (yield* (yield* Disk).list(directory)).toSorted().flatMap((name) => parse(join(directory, name)) ?? [])
})

/**
 * Streams a snapshot, and fails at the end if the checksum differs from the file name. `seed` is the log's checksum
 * seed, if the log is readable. The seed rules out the files of other nodes. If the snapshot has no checksum, its
 * blocks are verified even without the log.
 */
export const bytesOf = ({ checksum, path, size }: Named, logSeed: number | undefined) =>
  Stream.unwrap(Effect.gen(function*() {
    const { blockSize, read } = SnapshotFile
    const file = yield* (yield* Disk).open(path, "read")
    const isMissing = Checksum.isMissing({ checksum, size })
    const seed = logSeed ?? (isMissing ? yield* SnapshotFile.seedOf(file) : undefined)
    let sum = 0
    return Stream.range(0, Math.ceil(size / blockSize) - 1).pipe(
      Stream.map((block) => block * blockSize),
      Stream.mapEffect((offset) => read(file, seed, size, offset, Math.min(blockSize, size - offset))),
      Stream.tap((bytes) => Effect.sync(() => void (sum = Checksum.crc32(bytes, sum)))),
      Stream.concat(
        Stream.suspend(() =>
          sum === checksum || isMissing
            ? Stream.empty
            : Stream.fail(corrupt(path, 0, "the snapshot has a checksum mismatch"))
        )
      )
    )
  }))

/** Whether the whole snapshot is readable. False if the node has just deleted the file. */
export const isIntact = (file: Named, seed: number | undefined) =>
  Stream.runDrain(bytesOf(file, seed)).pipe(
    Effect.as(true),
    Effect.catchIf((error) => isDamage(error) || codeOf(error) === "ENOENT", () => Effect.succeed(false))
  )
