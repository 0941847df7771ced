/**
 * Measures the latency of making one small batch durable, compared with a bare loop of the same system calls.
 *
 *     node test/bench/storage.ts [writes]
 *
 * Disk speed and machine load vary by the minute, so only the ratio to the bare loop in the same run is meaningful.
 */
import { FileStorage } from "@effect-raft/storage"
import { Context, Effect, Layer } from "effect"
import * as Entries from "effect-raft/Entries"
import { Storage } from "effect-raft/Storage"
import * as fs from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { performance } from "node:perf_hooks"

const count = Number(process.argv[2] ?? 2000)
const rounds = 5
const payload = new Uint8Array(16).fill(7)

/** Returns the latency of each call, in microseconds. */
type Run = (directory: string) => Promise<ReadonlyArray<number>>

const timed = async (call: (i: number) => Promise<unknown> | void): Promise<ReadonlyArray<number>> => {
  const times: Array<number> = []
  for (let i = 0; i < count; i++) {
    const start = performance.now()
    const pending = call(i)
    if (pending !== undefined) await pending
    times.push((performance.now() - start) * 1000)
  }
  return times
}

const recordSize = 130

/** Overwrites preallocated zeros, as the storage does. */
const bare =
  (writeOnce: (descriptor: number, bytes: Uint8Array, position: number) => Promise<unknown> | void, flags = 0): Run =>
  async (directory) => {
    const path = join(directory, "bare")
    fs.writeFileSync(path, Buffer.alloc(count * recordSize), { flush: true })
    const descriptor = fs.openSync(path, fs.constants.O_RDWR | flags)
    const bytes = Buffer.alloc(recordSize, 7)
    const times = await timed((i) => writeOnce(descriptor, bytes, i * recordSize))
    fs.closeSync(descriptor)
    return times
  }

const called = (run: (done: (error: Error | null) => void) => void) =>
  new Promise<void>((resolve, reject) => run((error) => (error === null ? resolve() : reject(error))))

const stored = (syncOn: FileStorage.SyncOn): Run => (directory) =>
  Effect.runPromise(Effect.scoped(Effect.gen(function*() {
    const context = yield* Layer.build(FileStorage.layer({ directory, syncOn }))
    const storage = Context.get(context, Storage)
    yield* storage.open({ cluster: "bench", node: "n1", incarnation: 1 })
    const times: Array<number> = []
    for (let i = 0; i < count; i++) {
      const entries = Entries.commands(i + 1, 1, [payload])
      const write = { hardState: undefined, truncateAfter: undefined, entries, boundary: undefined }
      const start = performance.now()
      yield* storage.write([write])
      times.push((performance.now() - start) * 1000)
    }
    return times
  })))

const runs: Readonly<Record<string, Run>> = {
  "bare loop: pwrite, fdatasync": bare((descriptor, bytes, position) => {
    fs.writeSync(descriptor, bytes, 0, bytes.length, position)
    fs.fdatasyncSync(descriptor)
  }),
  "bare, O_DSYNC": bare((descriptor, bytes, position) => {
    fs.writeSync(descriptor, bytes, 0, bytes.length, position)
  }, fs.constants.O_DSYNC),
  "bare, thread pool: write, fdatasync": bare(async (descriptor, bytes, position) => {
    await called((done) => fs.write(descriptor, bytes, 0, bytes.length, position, done))
    await called((done) => fs.fdatasync(descriptor, done))
  }),
  "bare, thread pool: O_DSYNC": bare(
    (descriptor, bytes, position) => called((done) => fs.write(descriptor, bytes, 0, bytes.length, position, done)),
    fs.constants.O_DSYNC
  ),
  "FileStorage on the event loop": stored("event-loop"),
  "FileStorage in the thread pool": stored("thread-pool"),
  "FileStorage, adaptive": stored("adaptive")
}

const at = (sorted: ReadonlyArray<number>, part: number): number => sorted[Math.floor(sorted.length * part)] ?? 0

const all = new Map<string, Array<number>>()
for (let round = 0; round < rounds; round++) {
  for (const [name, run] of Object.entries(runs)) {
    const directory = fs.mkdtempSync(join(tmpdir(), "effect-raft-bench-"))
    const times = await run(directory)
    fs.rmSync(directory, { recursive: true })
    all.set(name, [...all.get(name) ?? [], ...times])
  }
}
const baseline = [...all.values()][0]?.toSorted((left, right) => left - right) ?? []
console.table(Object.fromEntries([...all].map(([name, times]) => {
  const sorted = times.toSorted((left, right) => left - right)
  const round = (value: number) => Math.round(value * 100) / 100
  return [name, {
    "p50 µs": Math.round(at(sorted, 0.5)),
    "p99 µs": Math.round(at(sorted, 0.99)),
    "p50 ratio": round(at(sorted, 0.5) / at(baseline, 0.5)),
    "p99 ratio": round(at(sorted, 0.99) / at(baseline, 0.99))
  }]
})))
