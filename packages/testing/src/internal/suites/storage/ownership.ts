/** `StorageTest` cases for the ownership of bytes: who may change a buffer after it has been handed over. */
import { assert, describe } from "@effect/vitest"
import type { NamedFiles, Storage, StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import * as Stream from "effect/Stream"
import { skippableTest } from "../skippableTest.ts"
import { commands, type MakeDisk, noFiles, withStorage, write } from "./fixtures.ts"
import { snapshotOf, stateOf } from "./takeSnapshot.ts"

/** Succeeds with the reason why it was skipped, or with undefined if it ran. */
type Case = <E>(layer: Layer.Layer<Storage, E>) => Effect.Effect<string | undefined, E | StorageError>

const chunkSize = 20_000
const state = stateOf(10 * chunkSize)
const snapshot = snapshotOf(6, 1, state)
const offsets = Array.from({ length: state.length / chunkSize }, (_, index) => index * chunkSize)
const chunkAt = (offset: number) => state.slice(offset, offset + chunkSize)
const freshChunks = Stream.map(Stream.fromArray(offsets), chunkAt)

/** Streams `state` through one buffer, which each pull refills. */
const refilledChunks = Stream.suspend(() => {
  const buffer = new Uint8Array(chunkSize)
  const refill = (offset: number) => Effect.sync(() => (buffer.set(chunkAt(offset)), buffer))
  return Stream.mapEffect(Stream.fromArray(offsets), refill)
})

const isSame = (found: Uint8Array, expected: Uint8Array) =>
  found.length === expected.length && found.every((byte, offset) => byte === expected[offset])

/** Whether the chunks, in order, hold exactly `state`. */
const holdState = (chunks: ReadonlyArray<Uint8Array>) =>
  isSame(Uint8Array.from(chunks.flatMap((chunk) => Array.from(chunk))), state)

const keptByNode = (method: string) => `the node keeps the bytes from \`${method}\`, so never reuse their buffer`
const copiedByStorage = (method: string) => `\`${method}\` must write or copy each chunk before it pulls the next one`

const onLog = (check: (storage: Storage["Service"]) => Effect.fn.Return<void, StorageError>): Case => (layer) =>
  withStorage(
    layer,
    (storage) =>
      Effect.andThen(
        storage.write([write({ entries: commands(1, 1, 9) })]),
        Effect.as(Effect.gen(() => check(storage)), undefined)
      )
  )

const onFiles = (check: (files: NamedFiles) => Effect.fn.Return<void, StorageError>): Case => (layer) =>
  withStorage(
    layer,
    ({ files }): Effect.Effect<string | undefined, StorageError> =>
      files === undefined ? Effect.succeed(noFiles) : Effect.as(Effect.gen(() => check(files)), undefined)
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

  "for `takeSnapshot` may come in one refilled buffer": onLog(function*(storage) {
    const { checksum } = yield* storage.takeSnapshot(snapshot.index, refilledChunks)
    assert.strictEqual(checksum, snapshot.checksum, copiedByStorage("takeSnapshot"))
    yield* storage.write([write({ snapshot })])

    assert.isTrue(
      isSame(yield* storage.readSnapshot(snapshot, 0, state.length), state),
      copiedByStorage("takeSnapshot")
    )
  }),

  "for `files.write` may come in one refilled buffer": onFiles(function*(files) {
    yield* files.write("a", refilledChunks)

    const found = yield* Stream.runCollect(Stream.map(files.read("a"), (chunk) => new Uint8Array(chunk)))

    assert.isTrue(holdState(found), copiedByStorage("files.write"))
  }),

  "of the entries in a write are not changed": onLog(function*(storage) {
    const [first, second] = [commands(10, 1, 3), commands(13, 1, 3)]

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
    for (const [title, check] of Object.entries(ownership)) {
      skippableTest(
        title,
        (skip) =>
          Effect.map(Effect.flatMap(makeDisk, check), (reason) => reason === undefined ? undefined : skip(reason))
      )
    }
  })
