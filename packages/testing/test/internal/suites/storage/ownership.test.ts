import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Stream } from "effect"
import { MemoryStorage } from "effect-raft"
import { Storage } from "effect-raft/Storage"
import { assertFresh, load } from "../../../../src/internal/suites/storage/fixtures.ts"
import { ownership } from "../../../../src/internal/suites/storage/ownership.ts"
import { makeLender } from "../lender.ts"

type Change = (storage: Storage["Service"], lend: ReturnType<typeof makeLender>) => Partial<Storage["Service"]>

const diskWith = (change: Change) =>
  Layer.effect(Storage, Storage.useSync((storage) => ({ ...storage, ...change(storage, makeLender()) }))).pipe(
    Layer.provide(MemoryStorage.layerDisk(MemoryStorage.makeDisk()))
  )

/** Returns the messages of the cases that fail. */
const failuresOf = (change: Change) =>
  Effect.forEach(
    Object.values(ownership),
    (check) => Effect.catchDefect(Effect.as(check(diskWith(change)), []), (defect) => Effect.succeed([String(defect)]))
  ).pipe(Effect.map((failures) => failures.flat()))

const collected = <E>(bytes: Stream.Stream<Uint8Array, E>) => Stream.fromIterableEffect(Stream.runCollect(bytes))

const mistakes: Record<string, Change> = {
  "the bytes from `read`": ({ read }, lend) => ({
    read: (...range) => Effect.map(read(...range), (found) => ({ ...found, bytes: lend(found.bytes) }))
  }),
  "the bytes from `readSnapshot`": ({ readSnapshot }, lend) => ({
    readSnapshot: (...range) => Effect.map(readSnapshot(...range), lend)
  }),
  "`write` must not change": ({ write }) => ({
    write: (writes) =>
      write(writes.map((each) => {
        const { entries } = each
        if (entries === undefined) return each
        const bytes = entries.bytes.slice()
        entries.bytes.fill(0)
        return { ...each, entries: { ...entries, bytes } }
      }))
  })
}

describe("the storage suite", () => {
  for (const [message, change] of Object.entries(mistakes)) {
    it.effect(`rejects a planted mistake with "${message}"`, () =>
      Effect.map(failuresOf(change), (failures) => {
        assert.lengthOf(failures, 1)
        assert.include(failures[0], message)
      }))
  }

  it.effect("accepts a `files.read` that refills its buffer at each pull", () =>
    Effect.map(
      failuresOf(({ files }, lend) => ({
        files: {
          ...files!,
          read: (name) => Stream.mapEffect(files!.read(name), (chunk) => Effect.sync(() => lend(chunk)))
        }
      })),
      (failures) => assert.deepStrictEqual(failures, [])
    ))

  it.effect("accepts a storage that keeps the chunks of a stream, as `MemoryStorage` of 0.11.0 did", () =>
    Effect.map(
      failuresOf(({ takeSnapshot }) => ({ takeSnapshot: (index, bytes) => takeSnapshot(index, collected(bytes)) })),
      (failures) => assert.deepStrictEqual(failures, [])
    ))

  it.effect("accepts bytes in a `Buffer`", () =>
    Effect.map(
      failuresOf(({ read, readSnapshot }) => ({
        read: (...range) => Effect.map(read(...range), (found) => ({ ...found, bytes: Buffer.from(found.bytes) })),
        readSnapshot: (...range) => Effect.map(readSnapshot(...range), (bytes) => Buffer.from(bytes))
      })),
      (failures) => assert.deepStrictEqual(failures, [])
    ))

  it.effect("accepts a new storage whose optional fields are undefined, but not one that has alarms", () =>
    Effect.map(load(MemoryStorage.layer), (loaded) => {
      assertFresh({ ...loaded, damaged: undefined, alarms: undefined, snapshotAge: undefined })
      assert.throws(() => assertFresh({ ...loaded, alarms: "old" }))
    }))
})
