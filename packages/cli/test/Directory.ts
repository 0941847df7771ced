/** Creates node data directories on the real disk, corrupts them, and runs `effect-raft` on them. */
import { Program } from "@effect-raft/cli"
import * as FileStorage from "@effect-raft/storage/FileStorage"
import * as SqliteStorage from "@effect-raft/storage/SqliteStorage"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { Effect, Stream } from "effect"
import { Log, Membership } from "effect-raft/engine"
import * as Entries from "effect-raft/Entries"
import { Storage, type StorageWrite } from "effect-raft/Storage"
import { TestConsole } from "effect/testing"
import { readdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { crc32 } from "node:zlib"

const state = Buffer.alloc(100_000, "state")

const write = (parts: Partial<StorageWrite>): StorageWrite => ({
  hardState: undefined,
  truncateAfter: undefined,
  entries: undefined,
  boundary: undefined,
  ...parts
})

/** Writes the storage of `n1`: twelve 16 KiB entries and a snapshot at index 4. */
export const fill = (directory: string, ids: ReadonlyArray<string>) =>
  Effect.provide(populate(ids), FileStorage.layer({ directory, segmentBytes: 65_536 }))

/** Writes the same data to a SQLite database. */
export const fillDatabase = (directory: string, ids: ReadonlyArray<string>) =>
  Effect.provide(populate(ids), SqliteStorage.layer({ file: join(directory, "node.db") }))

const populate = Effect.fnUntraced(function*(ids: ReadonlyArray<string>) {
  const membership = Membership.make(ids.map((id) => ({ id, address: `${id}:7101` })))
  const storage = yield* Storage
  yield* storage.open({ cluster: "kv", node: "n1", incarnation: 7 })
  yield* storage.write([write({ hardState: { term: 2, votedFor: "n2" }, boundary: Log.empty(membership).boundary })])
  for (let index = 1; index <= 12; index++) {
    const text = `entry ${index}.`.padEnd(16_384, "-")
    yield* storage.write([write({ entries: Entries.commands(index, 2, [Buffer.from(text)]) })])
    if (index !== 4) continue
    yield* storage.takeSnapshot(index, Stream.succeed(state))
    const position = { index, term: 2, membership }
    yield* storage.write([write({ snapshot: { ...position, size: state.length, checksum: crc32(state) } })])
  }
})

/** The files with this suffix, oldest first. */
export const filesOf = (directory: string, suffix: string): ReadonlyArray<string> =>
  readdirSync(directory).filter((name) => name.endsWith(suffix)).sort()

/**
 * Flips a bit at `target` (an offset, or the start of a string) in the oldest matching file, and returns the file's
 * name.
 */
export const corrupt = (directory: string, suffix: string, target: number | string): string => {
  for (const name of filesOf(directory, suffix)) {
    const bytes = readFileSync(join(directory, name))
    const offset = typeof target === "number" ? target : bytes.indexOf(target)
    if (offset < 0) continue
    bytes[offset] = (bytes[offset] ?? 0) ^ 0x01
    writeFileSync(join(directory, name), bytes)
    return name
  }
  throw new Error(`no ${suffix} file contains ${target}`)
}

/** Runs the CLI and returns its exit code and output. */
export const effectRaft = Effect.fnUntraced(function*(...args: ReadonlyArray<string>) {
  const [out, err] = [yield* TestConsole.logLines, yield* TestConsole.errorLines]
  const code = yield* Effect.provide(Program.run(args), NodeServices.layer)
  const since = (now: ReadonlyArray<unknown>, before: ReadonlyArray<unknown>) => now.slice(before.length).join("\n")
  return {
    code,
    out: since(yield* TestConsole.logLines, out),
    err: since(yield* TestConsole.errorLines, err)
  }
})
