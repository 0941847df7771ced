/** `NamedFiles.scratch` for both backends. The operating system keeps a write if only the process ends. */
import type { ScratchFile, StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import * as Semaphore from "effect/Semaphore"
import type { Disk } from "./disk/disk.ts"
import { failed, type File, readAll, writeAllNow } from "./disk/file.ts"

/** The node writes no further, so any more bytes are not its own. */
const maxBytes = 4 * 1024 * 1024

/** A closed descriptor may already belong to another file, so no call may reach it. */
const use = Effect.fnUntraced(function*(file: File): Effect.fn.Return<Omit<ScratchFile, "contents">, never, Scope> {
  const syncing = Semaphore.makeUnsafe(1)
  let isOpen = true
  yield* Effect.addFinalizer(() => syncing.withPermit(Effect.sync(() => isOpen = false)))
  const refusal = (detail: string) => failed("write", file.path, new Error(detail))
  return {
    write: (bytes, offset) => {
      if (!isOpen) throw refusal("the file is closed")
      if (file.onEventLoop === undefined) throw refusal("the disk has no blocking calls")
      const error = writeAllNow(file, file.onEventLoop, [bytes], offset, bytes.length)
      if (error !== undefined) throw error
    },
    sync: syncing.withPermit(Effect.suspend(() => isOpen ? file.syncData : refusal("the file is closed")))
  }
})

export const open = Effect.fnUntraced(
  function*(disk: Disk, path: string): Effect.fn.Return<ScratchFile, StorageError, Scope> {
    const file = yield* disk.open(path, (yield* disk.exists(path)) ? "existing" : "empty")
    const contents = new Uint8Array(Math.min(yield* file.size, maxBytes))
    yield* readAll(file, contents, 0)
    return { contents, ...yield* use(file) }
  }
)
