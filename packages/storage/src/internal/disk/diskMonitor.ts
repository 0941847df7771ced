/**
 * Monitors a node's data file and free disk space between writes.
 *
 * Writes to a deleted file still succeed, but are lost. The monitor therefore stops the node if the file disappears:
 * after `rm -rf`, after a move, or when another volume is mounted over the directory. The monitor also warns of low
 * disk space before writes start to fail.
 *
 * Files are identified by device and inode. A file that never existed, as on a simulated disk, is not reported missing.
 */
import { type StorageError } from "effect-raft/Storage"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as fs from "node:fs"
import * as FreeSpace from "../../shared/FreeSpace.ts"
import { failed } from "./file.ts"

/** The interval between checks, in milliseconds. */
const interval = 1000

/**
 * Consecutive failed checks before the file counts as lost. One check may fail just because the storage is switching to
 * a new file.
 */
const maxMisses = 2

/** The free space that a node needs in addition to its current size: one more WAL segment. */
const reserve = 64 * 1024 * 1024

/**
 * While the data keeps its size and `ampleBytes` are spare, the free space is measured in one of `idleChecks` checks.
 * Each file system call wakes two threads, and measuring and pruning take up to four calls.
 */
const ampleBytes = 1024 * 1024 * 1024
const idleChecks = 10

export interface Watched {
  /**
   * The file currently being written. When this returns a different object, the monitor assumes that the storage has
   * switched files.
   */
  readonly file: () => { readonly path: string } | undefined
  /** The size of the node's data in bytes. */
  readonly size: () => number
  /** Deletes dispensable files. Runs before each check of the free space. */
  readonly prune?: Effect.Effect<void>
}

/** Returns a file's device and inode, undefined if it does not exist, or `"unknown"` after any other error. */
const fileIdOf = (path: string): Effect.Effect<string | undefined | "unknown"> =>
  Effect.callback((resume) =>
    fs.stat(path, { bigint: true }, (error, stats) => {
      const isGone = error?.code === "ENOENT" || error?.code === "ENOTDIR"
      resume(Effect.succeed(isGone ? undefined : error === null ? `${stats.dev} ${stats.ino}` : "unknown"))
    })
  )

/** Returns the bytes available to this user, or infinity if that is unknown. Tests substitute a small volume. */
export const FreeBytes = Context.Reference<(path: string) => Effect.Effect<number>>("@effect-raft/storage/FreeBytes", {
  defaultValue: () => (path) =>
    Effect.callback((resume) =>
      fs.statfs(path, (error, stats) => {
        resume(Effect.succeed(error === null ? FreeSpace.bytesOf(stats) : Number.POSITIVE_INFINITY))
      })
    )
})

export interface Space {
  /** The free bytes that dispensable files may use. They stay one `reserve` away from the warning. */
  readonly spare: number
  /** Whether the next WAL segment may not fit. */
  readonly isExhausted: boolean
}

export const spaceOf = (free: number, size: number): Space => ({
  spare: free - size - 2 * reserve,
  isExhausted: free < reserve
})

const inMebibytes = (bytes: number): string => `${Math.floor(bytes / 1024 / 1024)} MiB`

type Warn = (message: string) => Effect.Effect<void>

const makeSpaceCheck = ({ prune = Effect.void, size }: Watched, warn: Warn) => {
  let checkedSize = 0
  let skipsLeft = 0
  return Effect.fnUntraced(function*(path: string | undefined) {
    if (skipsLeft-- > 0 && size() === checkedSize) return
    yield* prune
    if (path === undefined) return
    const free = yield* (yield* FreeBytes)(path)
    checkedSize = size()
    skipsLeft = spaceOf(free, checkedSize).spare >= ampleBytes ? idleChecks - 1 : 0
    if (free >= reserve + checkedSize) return
    const usage = `this node's data uses ${inMebibytes(checkedSize)}`
    yield* warn(
      `the disk is almost full: ${inMebibytes(free)} free, and ${usage}. Free up space, or the node will stop`
    )
  })
}

/** Runs until the data file is lost, then fails. Calls `warn` on every check that finds too little free space. */
export const run = (
  storage: Watched,
  warn: Warn
): Effect.Effect<never, StorageError> =>
  Effect.gen(function*() {
    const checkSpace = makeSpaceCheck(storage, warn)
    let watched: ReturnType<Watched["file"]>
    let expectedId: string | undefined
    let misses = 0
    while (true) {
      const current = storage.file()
      const actualId = current && (yield* fileIdOf(current.path))
      // If the first check could not read the file's ID, take the ID from the next check that finds the file.
      if (current !== watched || (expectedId === "unknown" && actualId !== undefined)) {
        watched = current
        expectedId = actualId
        misses = 0
      }
      misses = expectedId === undefined || actualId === expectedId || actualId === "unknown" ? 0 : misses + 1
      if (current !== undefined && misses >= maxMisses) {
        const detail = actualId === undefined ? "it was deleted or moved" : "it was replaced by another file"
        return yield* failed(
          "find",
          current.path,
          new Error(`${detail} while the node was using it, so its writes are lost`)
        )
      }
      yield* checkSpace(current?.path)
      yield* Effect.sleep(interval)
    }
  })
