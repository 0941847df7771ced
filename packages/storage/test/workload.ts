/** A short workload that writes a log for corruption tests, with its expected states. */
import * as FileStorage from "@effect-raft/storage/FileStorage"
import { Effect, Layer } from "effect"
import { Membership, type State } from "effect-raft/engine"
import * as Entries from "effect-raft/Entries"
import * as Recovery from "effect-raft/Recovery"
import { type Identity, type Loaded, type Storage, StorageError, type StorageWrite } from "effect-raft/Storage"
import { mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import * as DirectoryStorage from "../src/internal/directoryStorage.ts"
import { Disk } from "../src/internal/disk/disk.ts"
import type { File } from "../src/internal/disk/file.ts"

export const identity: Identity = { cluster: "test", node: "n1", incarnation: 7 }
export const headerSize = 4096
export const logPath = (directory: string) => join(directory, "0000000000000001.wal")

/** The real disk, with some of its calls replaced. */
export const diskWith = (change: (disk: Disk) => Partial<Disk>): Layer.Layer<never> =>
  Layer.effect(Disk, Effect.map(Disk, (disk) => ({ ...disk, ...change(disk) })))

/** The real disk, with some of the calls on its files replaced. */
export const filesWith = (change: (file: File) => Partial<File>): Layer.Layer<never> =>
  diskWith((disk) => ({
    open: (path, as) =>
      Effect.map(disk.open(path, as), (file) => ({ ...file, onEventLoop: undefined, ...change(file) }))
  }))

/** These tests simulate no power loss, so they can skip fsync. */
const diskWithoutFsync = filesWith(() => ({ sync: Effect.void, syncData: Effect.void }))

export interface StorageOptions {
  readonly directory: string
  readonly disk?: Layer.Layer<never>
  readonly maxRecordBytes?: number
  readonly scanBytes?: number
  readonly segmentBytes?: number
  readonly syncBytes?: number
  readonly snapshotsKept?: number
  readonly syncOn?: FileStorage.SyncOn
}

export type Opened = Storage["Service"] & { readonly found: State.Recovered & Pick<Loaded, "damaged"> }

/** Opens the storage, runs `use`, and closes it. Allows smaller segments than `FileStorage` does. */
export const live = <A, E, R>(
  { disk, ...options }: StorageOptions,
  use: (storage: Opened) => Effect.Effect<A, E, R>,
  self: Identity = identity
) =>
  Effect.scoped(Effect.gen(function*() {
    const making = DirectoryStorage.make({ ...FileStorage.defaults, ...options })
    const storage = yield* Effect.provide(making, disk ?? diskWithoutFsync)
    const { damaged, hardState, log, snapshot } = yield* storage.open(self)
    const found = { hardState, log, ...(snapshot && { snapshot }), ...(damaged && { damaged }) }
    return yield* use({ ...storage, found })
  }))

export const open = (storageOptions: StorageOptions) => live(storageOptions, ({ found }) => Effect.succeed(found))

/** Returns the reason of the effect's `StorageError`. */
export const reason = <A, E, R>(effect: Effect.Effect<A, E | StorageError, R>) =>
  Effect.flatMap(
    Effect.flip(effect),
    (error) => error instanceof StorageError ? Effect.succeed(error.reason) : Effect.die(error)
  )

export const write = (parts: Partial<StorageWrite>): StorageWrite => ({
  hardState: undefined,
  truncateAfter: undefined,
  entries: undefined,
  boundary: undefined,
  ...parts
})

export const commands = (first: number, term: number, ...payloads: ReadonlyArray<string>): Entries.Entries =>
  Entries.commands(first, term, payloads.map((text) => new TextEncoder().encode(text)))

const singleMember = Membership.make([{ id: "n1", address: "host:1" }])

/** A joint configuration with all fields set. */
const joint: Membership.Membership = {
  members: [{ id: "n2", address: "host:2" }, { id: "n3", address: "" }],
  voters: ["n2"],
  outgoing: ["n1"],
  departing: singleMember.members,
  promoting: ["n3"]
}

/** One write of each kind. */
export const writes: ReadonlyArray<StorageWrite> = [
  write({ boundary: { index: 0, term: 0, membership: singleMember } }),
  write({ hardState: { term: 1, votedFor: "n1" } }),
  write({ entries: Entries.noop(1, 1) }),
  write({ entries: commands(2, 1, "one", "", "three") }),
  write({ truncateAfter: 3, entries: Entries.membership(4, 2, joint), hardState: { term: 2, votedFor: undefined } }),
  write({ truncateAfter: 2 }),
  write({ entries: commands(3, 3, "a", "b"), hardState: { term: 3, votedFor: "" } })
]

/** The expected state after each number of writes, starting at zero. */
export const states: ReadonlyArray<State.Recovered> = writes.reduce<ReadonlyArray<State.Recovered>>(
  (found, each) => [...found, Recovery.after(found[found.length - 1] ?? Recovery.fresh, each)],
  [Recovery.fresh]
)

/** The log without its preallocated zeros. The last record does not end in a zero. */
export const written = (bytes: Buffer): Buffer => {
  const last = bytes.findLastIndex((byte) => byte !== 0)
  return bytes.subarray(0, Math.max(headerSize, last + 1))
}

export interface Recorded {
  readonly bytes: Buffer
  /** The offset of the first record, followed by the end offset of each write's record. */
  readonly ends: ReadonlyArray<number>
}

/** Writes each batch, and records the end offset of the log after it. */
export const record = (
  directory: string,
  each: ReadonlyArray<ReadonlyArray<StorageWrite>> = writes.map((one) => [one])
) =>
  live({ directory }, (storage) =>
    Effect.gen(function*() {
      const ends = [headerSize]
      for (const batch of each) {
        yield* storage.write(batch)
        ends.push(written(readLog(directory)).length)
      }
      const recorded: Recorded = { bytes: written(readLog(directory)), ends }
      return recorded
    }))

/** Replaces the log with these bytes. */
export const put = (directory: string, bytes: Uint8Array) => {
  mkdirSync(directory, { recursive: true })
  writeFileSync(logPath(directory), bytes)
}

export const readLog = (directory: string) => readFileSync(logPath(directory))
