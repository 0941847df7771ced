/**
 * Writes a long log, opens it as a starting node would, or reads its files as a baseline.
 *
 *     node recovery.ts fill <directory> <MiB>
 *     node recovery.ts open <directory>
 *     node recovery.ts read <directory>
 *
 * Prints a JSON line with the duration and the peak memory.
 */
import { FileStorage } from "@effect-raft/storage"
import { Effect } from "effect"
import { Entries } from "effect-raft"
import { closeSync, openSync, readdirSync, readSync } from "node:fs"
import { join } from "node:path"
import { crc32 } from "node:zlib"

const identity = { cluster: "bench", node: "n1", incarnation: 1 }
const command = new Uint8Array(255).fill(0x78)
const entriesPerWrite = 64
const writesPerSync = 64

const fill = (directory: string, mebibytes: number) =>
  Effect.scoped(Effect.gen(function*() {
    const storage = yield* FileStorage.make({ directory })
    yield* storage.open(identity)
    const total = mebibytes * 1024 * 1024 / (command.length + 1)
    let next = 1
    while (next <= total) {
      const writes = Array.from({ length: writesPerSync }, (_, i) => {
        const hardState = next === 1 && i === 0 ? { term: 1, votedFor: undefined } : undefined
        const first = next + i * entriesPerWrite
        const entries = Entries.commands(first, 1, Array.from({ length: entriesPerWrite }, () => command))
        return { hardState, truncateAfter: undefined, boundary: undefined, entries }
      })
      yield* storage.write(writes)
      next += writesPerSync * entriesPerWrite
    }
  }))

const open = (directory: string) =>
  Effect.scoped(Effect.flatMap(FileStorage.make({ directory }), (storage) => storage.open(identity)))

/** Reads and checksums every byte: the minimum work to verify a log. */
const read = (directory: string) =>
  Effect.sync(() => {
    const buffer = new Uint8Array(1024 * 1024)
    let checksum = 0
    for (const name of readdirSync(directory)) {
      const file = openSync(join(directory, name), "r")
      for (let length = readSync(file, buffer); length > 0; length = readSync(file, buffer)) {
        checksum = crc32(buffer.subarray(0, length), checksum)
      }
      closeSync(file)
    }
    return checksum
  })

const [task, directory = "", mebibytes = ""] = process.argv.slice(2)
const work = task === "fill" ? fill(directory, Number(mebibytes)) : task === "open" ? open(directory) : read(directory)
const start = performance.now()
await Effect.runPromise(work)
const milliseconds = performance.now() - start
console.log(JSON.stringify({ milliseconds, mebibytes: process.resourceUsage().maxRSS / 1024 }))
