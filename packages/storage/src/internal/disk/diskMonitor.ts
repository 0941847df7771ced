/**
 * Looks after the files of a node between its writes.
 *
 * A file that was deleted takes writes as before, and nobody finds them again: after `rm -rf`, after a move, or when
 * another volume is mounted over the directory. So the node stops. And it tells that the disk fills while there is
 * still time to make room.
 *
 * The files are known by their numbers in the file system. A file that was never there, as on a simulated disk, is not
 * missed.
 */
import { type StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import * as fs from "node:fs"
import { failed } from "./file.ts"

/** The pause between two looks, in milliseconds. */
const interval = 1000

/** A file may be exchanged by the storage itself while it is looked at, so two looks must agree. */
const looksToMiss = 2

/** What a node needs beside its present size: the next file of the log. */
const reserve = 64 * 1024 * 1024

export interface Watched {
  /** The file that takes the writes. Another object stands for another file. */
  readonly file: () => { readonly path: string } | undefined
  /** How many bytes the data take. */
  readonly size: () => number
}

/** The number of a file; undefined if it is not there. Other errors say nothing of that. */
const numberOf = (path: string): Effect.Effect<string | undefined | "unknown"> =>
  Effect.callback((resume) =>
    fs.stat(path, { bigint: true }, (error, stats) => {
      const isGone = error?.code === "ENOENT" || error?.code === "ENOTDIR"
      resume(Effect.succeed(isGone ? undefined : error === null ? `${stats.dev} ${stats.ino}` : "unknown"))
    })
  )

/** The room for this user, in bytes. Infinity if the system does not say. */
const roomAt = (path: string): Effect.Effect<number> =>
  Effect.callback((resume) =>
    fs.statfs(path, (error, stats) => {
      resume(Effect.succeed(error === null ? stats.bavail * stats.bsize : Number.POSITIVE_INFINITY))
    })
  )

const inMebibytes = (bytes: number): string => `${Math.floor(bytes / 1024 / 1024)} MiB`

/** Runs until the files are lost. `warn` is called at each look at which there is too little room. */
export const run = (
  { file, size }: Watched,
  warn: (message: string) => Effect.Effect<void>
): Effect.Effect<never, StorageError> =>
  Effect.gen(function*() {
    let watched: ReturnType<Watched["file"]>
    let known: string | undefined
    let missed = 0
    while (true) {
      const now = file()
      const found = now && (yield* numberOf(now.path))
      if (now !== watched) {
        watched = now
        known = found
        missed = 0
      }
      missed = known === undefined || found === known || found === "unknown" ? 0 : missed + 1
      if (now !== undefined && missed >= looksToMiss) {
        const detail = found === undefined ? "it was deleted or moved" : "another file has taken its place"
        return yield* failed("find", now.path, new Error(`${detail} while the node used it, and its writes are lost`))
      }
      const room = now === undefined ? Number.POSITIVE_INFINITY : yield* roomAt(now.path)
      if (room < reserve + size()) {
        const taken = `the data of this node take ${inMebibytes(size())}`
        yield* warn(
          `the disk is almost full: ${inMebibytes(room)} are left, and ${taken}. Make room before it has to stop`
        )
      }
      yield* Effect.sleep(interval)
    }
  })
