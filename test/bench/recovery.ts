/**
 * Measures the time to open a 1 GiB log, compared with a plain read of the same files.
 *
 *     node test/bench/recovery.ts [MiB]
 */
import { FileStorage } from "@effect-raft/storage"
import { Context, Effect, Layer } from "effect"
import * as Entries from "effect-raft/Entries"
import { Storage } from "effect-raft/Storage"
import * as fs from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { performance } from "node:perf_hooks"

const bytes = Number(process.argv[2] ?? 1024) * 1024 * 1024

/** Opens the storage and calls `use`. Returns the time to open it in milliseconds, and the last index. */
const opened = <A>(directory: string, use: (storage: Storage["Service"], last: number) => Effect.Effect<A, unknown>) =>
  Effect.scoped(Effect.gen(function*() {
    const storage = Context.get(yield* Layer.build(FileStorage.layer({ directory })), Storage)
    const start = performance.now()
    const { log } = yield* storage.open({ cluster: "bench", node: "n1", incarnation: 1 })
    const taken = performance.now() - start
    yield* use(storage, log.last)
    return { taken, last: log.last }
  }))

/** Fills the log with records of `entries` entries of `size` bytes each. */
const fill = (directory: string, entries: number, size: number) =>
  opened(directory, (storage) =>
    Effect.gen(function*() {
      const payloads = Array.from({ length: entries }, (_, i) => new Uint8Array(size).fill(i + 1))
      const records = Math.ceil(1024 * 1024 / (entries * (size + 5)))
      let first = 1
      for (let written = 0; written < bytes; written += records * entries * (size + 5)) {
        yield* storage.write(Array.from({ length: records }, () => {
          const write = { entries: Entries.commands(first, 1, payloads), hardState: undefined }
          first += entries
          return { ...write, truncateAfter: undefined, boundary: undefined }
        }))
      }
    }))

const bareRead = (directory: string): number => {
  const start = performance.now()
  const buffer = Buffer.alloc(1024 * 1024)
  for (const name of fs.readdirSync(directory).filter((each) => each.endsWith(".wal"))) {
    const descriptor = fs.openSync(join(directory, name), "r")
    while (fs.readSync(descriptor, buffer) > 0);
    fs.closeSync(descriptor)
  }
  return performance.now() - start
}

const results: Record<string, object> = {}
for (const [entries, size] of [[64, 1024], [64, 256], [1, 256]] as const) {
  const directory = fs.mkdtempSync(join(tmpdir(), "effect-raft-bench-"))
  await Effect.runPromise(fill(directory, entries, size))
  const bare = Math.min(bareRead(directory), bareRead(directory))
  const { last, taken } = await Effect.runPromise(opened(directory, () => Effect.void))
  results[`${entries} × ${size} bytes per record`] = {
    entries: last,
    "open, ms": Math.round(taken),
    "bare read, ms": Math.round(bare),
    ratio: Math.round(taken / bare * 10) / 10
  }
  fs.rmSync(directory, { recursive: true })
}
console.table(results)
