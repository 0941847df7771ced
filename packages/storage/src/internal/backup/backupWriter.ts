/** Writes a backup file, which appears only when it is complete, durable and verified. */
import type { StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { dirname } from "node:path"
import * as NewFile from "../../NewFile.ts"
import { Disk } from "../disk/disk.ts"
import { writeAll } from "../disk/file.ts"
import { type BackupError, backupError } from "./backupError.ts"
import * as BackupReader from "./backupReader.ts"
import * as TemporaryFile from "./temporaryFile.ts"

const exists = (path: string) => backupError("Exists", path, "the file already exists")

export const assertNew = Effect.fnUntraced(function*(path: string) {
  if (yield* (yield* Disk).exists(path)) return yield* exists(path)
})

/** Bytes written between fsyncs. A single fsync at the end would stall a node on the same disk. */
const syncBytes = 16 * 1024 * 1024

type Check<A, E> = (state: Stream.Stream<Uint8Array, StorageError>) => Effect.Effect<A, E>

/** A checksum mismatch takes precedence over a failure of `check`, which it may have caused. */
const readBack = Effect.fnUntraced(function*<A, E>(path: string, check: Check<A, E>) {
  const { unverified, verify } = yield* BackupReader.open(path)
  const result = yield* Effect.result(check(unverified))
  yield* verify
  return result
}, Effect.scoped)

/** Writes a temporary file, reads it back to verify it and to run `check`, and renames it. */
export const write = Effect.fnUntraced(function*<E, A, CheckError>(
  path: string,
  bytes: Stream.Stream<Uint8Array, E>,
  check: Check<A, CheckError>
) {
  yield* assertNew(path)
  const disk = yield* Disk
  const tempPath = yield* TemporaryFile.prepare(path)
  const copy = Effect.scoped(Effect.gen(function*() {
    const file = yield* disk.open(tempPath, "empty")
    let end = 0
    let synced = 0
    yield* Stream.runForEach(bytes, (chunk) =>
      Effect.gen(function*() {
        yield* writeAll(file, [chunk], end)
        end += chunk.length
        if (end - synced < syncBytes) return
        yield* file.syncData
        synced = end
      }))
  }))
  const explainLoss = Effect.fnUntraced(function*(error: StorageError | BackupError) {
    if (error._tag === "BackupError") return yield* error
    // The directory's fsync follows the rename, so the temporary file is expected to be gone.
    const isDirectoryError = error.reason._tag === "Failed" && error.reason.path === dirname(path)
    if (isDirectoryError || (yield* disk.exists(tempPath))) return yield* error
    return yield* backupError("Exists", path, "its temporary file was deleted, probably by another backup")
  })
  const publish = Effect.gen(function*() {
    yield* copy
    const checked = yield* Effect.fromResult(yield* Effect.catch(readBack(tempPath, check), explainLoss))
    const isNew = yield* Effect.catch(NewFile.publish(tempPath, path), explainLoss)
    return isNew ? checked : yield* exists(path)
  })
  return yield* Effect.onError(publish, () => Effect.ignore(disk.remove(tempPath)))
})
