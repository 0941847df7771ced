/** Opens a backup file, and verifies its state against the size and the checksum in its header. */
import * as Checksum from "effect-raft/shared/Checksum"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { resolve } from "node:path"
import { Disk } from "../disk/disk.ts"
import { backupError } from "./backupError.ts"
import * as BackupFormat from "./backupFormat.ts"

export const openHeader = Effect.fnUntraced(function*(path: string) {
  const file = yield* (yield* Disk).open(resolve(path), "read")
  const header = yield* BackupFormat.readHeader(file)
  if (typeof header === "string") return yield* backupError("Damaged", file.path, header)
  return { file, ...header }
})

/**
 * `unverified` streams the state in a reused buffer, and may run any number of times. `verify` reads only the bytes
 * that this stream has not reached, and returns the checksum of the state.
 */
export const open = Effect.fnUntraced(function*(path: string) {
  const { description, file, start } = yield* openHeader(path)
  const size = (yield* file.size) - start
  if (size !== description.size) {
    return yield* backupError("Damaged", file.path, `it contains ${size} bytes of state instead of ${description.size}`)
  }
  /** The size and the checksum of the longest prefix that has been read. */
  let measured = { size: 0, checksum: 0 }
  const readFrom = (offset: number) =>
    Stream.suspend(() => {
      let position = offset
      return Stream.tap(BackupFormat.stream(file, start + offset, true), (chunk) =>
        Effect.sync(() => {
          const added = chunk.subarray(measured.size - position)
          position += chunk.length
          measured = { size: measured.size + added.length, checksum: Checksum.crc32(added, measured.checksum) }
        }))
    })
  const verify = Effect.gen(function*() {
    yield* Stream.runDrain(readFrom(measured.size))
    if (!Checksum.matches(measured, description)) return yield* backupError("Damaged", file.path, "checksum mismatch")
    return measured.checksum
  })
  return { description, file, start, unverified: readFrom(0), verify }
})
