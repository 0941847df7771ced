/** Files that are written and read as a whole. */
import * as Effect from "effect/Effect"
import { join } from "node:path"
import { Disk } from "./disk.ts"
import { readAll, writeAll } from "./file.ts"

/** Reads the file. Undefined if it does not exist. */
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
 * Writes the file, in place of an older one. It is durable when this succeeds. A crash leaves the older one or the new
 * one, and perhaps a draft, which the next call replaces.
 */
export const replace = Effect.fnUntraced(function*(directory: string, name: string, bytes: Uint8Array) {
  const disk = yield* Disk
  const draft = join(directory, `${name}.draft`)
  yield* Effect.scoped(
    Effect.flatMap(disk.open(draft, "empty"), (file) => Effect.andThen(writeAll(file, [bytes], 0), file.sync))
  )
  yield* disk.rename(draft, join(directory, name))
  yield* disk.syncDirectory(directory)
})
