/** Small files that are read whole and replaced atomically. */
import * as Effect from "effect/Effect"
import { join } from "node:path"
import { Disk } from "./disk.ts"
import { readAll, writeAll } from "./file.ts"

export const read = Effect.fnUntraced(function*(path: string) {
  const disk = yield* Disk
  if (!(yield* disk.exists(path))) return undefined
  return yield* Effect.scoped(Effect.gen(function*() {
    const file = yield* disk.open(path, "read")
    const bytes = Buffer.alloc(yield* file.size)
    return bytes.subarray(0, yield* readAll(file, bytes, 0))
  }))
})

/**
 * Atomically and durably replaces the file. A crash leaves either the old or the new version, and possibly a temporary
 * file, which the next call overwrites.
 */
export const replace = Effect.fnUntraced(function*(directory: string, name: string, bytes: Uint8Array) {
  const disk = yield* Disk
  const tempPath = join(directory, `${name}.draft`)
  yield* Effect.scoped(
    Effect.flatMap(disk.open(tempPath, "empty"), (file) => Effect.andThen(writeAll(file, [bytes], 0), file.sync))
  )
  yield* disk.rename(tempPath, join(directory, name))
  yield* disk.syncDirectory(directory)
})
