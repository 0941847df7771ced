/**
 * Compares `SqliteStorage` with `FileStorage`. Both write the same batches in interleaved rounds on this project's
 * disk. Only ratios are printed, because absolute rates do not transfer between disks. Run it on an idle machine.
 *
 *     node test/bench/sqlite.ts
 */
import { FileStorage } from "@effect-raft/storage"
import * as SqliteStorage from "@effect-raft/storage/SqliteStorage"
import { Context, Effect, Layer } from "effect"
import * as Entries from "effect-raft/Entries"
import { Storage } from "effect-raft/Storage"
import { mkdtempSync, rmSync } from "node:fs"
import { join } from "node:path"

/** Enough rounds to spread occasional disk stalls over both. */
const rounds = 60
const batchesPerRound = 25

const payload = new Uint8Array(100)

interface Subject {
  readonly storage: Storage["Service"]
  /** The latency of each batch, in milliseconds. */
  times: Array<number>
  next: number
}

const openSubject = Effect.fnUntraced(function*<E>(layer: Layer.Layer<Storage, E>) {
  const storage = Context.get(yield* Layer.build(layer), Storage)
  yield* storage.open({ cluster: "bench", node: "n1", incarnation: 1 })
  const fresh: Subject = { storage, times: [], next: 1 }
  return fresh
})

/** One round: writes batches sequentially, as a node does. */
const write = Effect.fnUntraced(function*(each: Subject, size: number) {
  for (let batch = 0; batch < batchesPerRound; batch++) {
    const entries = Entries.commands(each.next, 1, Array.from({ length: size }, () => payload))
    const start = performance.now()
    yield* each.storage.write([{ hardState: undefined, truncateAfter: undefined, entries, boundary: undefined }])
    each.times.push(performance.now() - start)
    each.next += size
  }
})

const median = (times: ReadonlyArray<number>): number => [...times].sort((a, b) => a - b)[times.length >> 1] ?? 0
const total = (times: ReadonlyArray<number>): number => times.reduce((sum, time) => sum + time, 0)

const program = Effect.gen(function*() {
  const directory = yield* Effect.acquireRelease(
    Effect.sync(() => mkdtempSync(join(import.meta.dirname, "../../node_modules/.bench-"))),
    (path) => Effect.sync(() => rmSync(path, { recursive: true }))
  )
  const file = yield* openSubject(FileStorage.layer({ directory: join(directory, "files") }))
  const sqlite = yield* openSubject(SqliteStorage.layer({ file: join(directory, "node.db") }))
  console.log("SqliteStorage as a multiple of FileStorage")
  for (const size of [1, 64, 1024]) {
    for (const each of [file, sqlite]) each.times = []
    for (let round = 0; round < rounds; round++) {
      for (const each of round % 2 === 0 ? [file, sqlite] : [sqlite, file]) yield* write(each, size)
    }
    const perSecond = total(file.times) / total(sqlite.times)
    const typical = median(sqlite.times) / median(file.times)
    console.log(
      `${`${size}`.padStart(5)} entries per batch: throughput ${perSecond.toFixed(2)}, p50 ${typical.toFixed(2)}`
    )
  }
})

await Effect.runPromise(Effect.scoped(program))
