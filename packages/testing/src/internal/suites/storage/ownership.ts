/** `StorageTest` cases for the ownership of bytes: who may change a buffer after it has been handed over. */
import { assert, describe, it } from "@effect/vitest"
import type { Storage, StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import * as Stream from "effect/Stream"
import { commands, type MakeDisk, withStorage, write } from "./fixtures.ts"
import { snapshotOf, stateOf } from "./takeSnapshot.ts"

type Case = <E>(layer: Layer.Layer<Storage, E>) => Effect.Effect<void, E | StorageError>

const chunkSize = 20_000
const state = stateOf(10 * chunkSize)
const snapshot = snapshotOf(6, 1, state)
const offsets = Array.from({ length: state.length / chunkSize }, (_, index) => index * chunkSize)
const chunkAt = (offset: number) => state.slice(offset, offset + chunkSize)
const freshChunks = Stream.map(Stream.fromArray(offsets), chunkAt)

const isSame = (found: Uint8Array, expected: Uint8Array) =>
  found.length === expected.length && found.every((byte, offset) => byte === expected[offset])

/** Whether the chunks, in order, hold exactly `state`. */
const holdState = (chunks: ReadonlyArray<Uint8Array>) =>
  isSame(Uint8Array.from(chunks.flatMap((chunk) => Array.from(chunk))), state)

const keptByNode = (method: string) => `the node keeps the bytes from \`${method}\`, so never reuse their buffer`

const onLog = (check: (storage: Storage["Service"]) => Effect.fn.Return<void, StorageError>): Case => (layer) =>
  withStorage(
    layer,
    (storage) =>
      Effect.andThen(
        storage.write([write({ entries: commands(1, 1, 9) })]),
        Effect.gen(() => check(storage))
      )
  )

/** The cases by title. `files.read` has none, because the node consumes each of its chunks before it pulls again. */
export const ownership: Readonly<Record<string, Case>> = {
  "from `read` are not changed by later reads and writes": onLog(function*(storage) {
    const kept = yield* Effect.forEach([1, 4, 7], (from) => storage.read(from, from + 2, 1000))
    // A deposed leader's entries may still wait in a send queue while its log is overwritten.
    yield* storage.write([write({ truncateAfter: 6, entries: commands(7, 2, 3) })])
    yield* storage.read(7, 9, 1000)

    for (const { bytes, first } of kept) assert.isTrue(isSame(bytes, commands(first, 1, 3).bytes), keptByNode("read"))
  }),

  "from `readSnapshot` are not changed by later reads": onLog(function*(storage) {
    yield* storage.takeSnapshot(snapshot.index, freshChunks)
    yield* storage.write([write({ snapshot })])

    const kept = yield* Effect.forEach(offsets, (offset) => storage.readSnapshot(snapshot, offset, chunkSize))

    assert.isTrue(holdState(kept), keptByNode("readSnapshot"))
  }),

  "of the entries in a write are not changed": onLog(function*(storage) {
    const first = commands(10, 1, 3)
    const second = commands(13, 1, 3)

    yield* storage.write([write({ entries: first })])
    yield* storage.write.now?.([write({ entries: second })]) ?? storage.write([write({ entries: second })])

    assert.isTrue(
      [first, second].every((entries) => isSame(entries.bytes, commands(entries.first, 1, 3).bytes)),
      "the node sends and applies the entries that it writes, so `write` must not change or transfer their bytes"
    )
  })
}

export const ownershipCases = <E>(makeDisk: MakeDisk<E>) =>
  describe("the bytes", () => {
    for (const [title, check] of Object.entries(ownership)) it.effect(title, () => Effect.flatMap(makeDisk, check))
  })
