import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { boundaryAt, chunksOf, entries, perform, snapshotOf, stateOf } from "../../LongWorkload.ts"
import { optionsOn } from "../../recoveryChecks.ts"
import { replaced, SimulatedDisk } from "../../SimulatedDisk.ts"
import { live, open, type Opened, reason, write } from "../../workload.ts"

describe("older snapshots", () => {
  it.effect("are durably deleted by an erasure, apart from the current one and those from its index on", () => {
    const disk = new SimulatedDisk()
    return live({ ...optionsOn("simulated", disk), snapshotsKept: 4 }, (storage) =>
      Effect.gen(function*() {
        yield* storage.write([write({ entries: entries(1, 1, 9) })])
        for (const index of [1, 2, 3]) {
          const bytes = stateOf(100, index)
          yield* perform(storage, { _tag: "Take", index, bytes })
          yield* storage.write([write({ snapshot: snapshotOf(index, 1, bytes) })])
        }
        const retained = () => storage.snapshots?.().map(({ index }) => index).sort()
        assert.deepStrictEqual(retained(), [1, 2, 3])
        for (const [index, left] of [[2, [2, 3]], [9, [3]]] as const) {
          yield* storage.erasure!.purge(index)
          const files = disk.names.filter((name) => name.endsWith(".snapshot")).map((name) => Number(name.slice(0, 16)))
          assert.deepStrictEqual([files, retained()], [[...left], [...left]])
          assert.strictEqual(disk.calls.at(-1)?._tag, "SyncDirectory")
        }
      }))
  })

  it.effect("are retained while they are among the latest, even if the storage is reopened with another limit", () =>
    Effect.gen(function*() {
      const disk = new SimulatedDisk()
      const indices = () =>
        disk.names.filter((name) => name.endsWith(".snapshot")).map((name) => Number(name.slice(0, 16)))
      const storageOptions = (snapshotsKept: number) => ({ ...optionsOn("simulated", disk), snapshotsKept })
      const advance = (storage: Opened, index: number) =>
        Effect.gen(function*() {
          const bytes = stateOf(100, index)
          yield* storage.write([write({ entries: entries(index, 1, 1) })])
          yield* perform(storage, { _tag: "Take", index, bytes })
          yield* storage.write([write({ snapshot: snapshotOf(index, 1, bytes), boundary: boundaryAt(index, 1) })])
        })

      yield* live(storageOptions(3), (storage) => Effect.forEach([1, 2, 3, 4, 5], (index) => advance(storage, index)))
      assert.deepStrictEqual(indices(), [3, 4, 5])

      // The snapshot that never became current is not counted.
      yield* live(storageOptions(3), (storage) =>
        Effect.gen(function*() {
          yield* advance(storage, 6)
          yield* storage.write([write({ entries: entries(7, 1, 1) })])
          yield* perform(storage, { _tag: "Take", index: 7, bytes: stateOf(10, 7) })
          assert.deepStrictEqual(indices(), [4, 5, 6, 7])
        }))
      yield* live(storageOptions(3), () => Effect.void)
      assert.deepStrictEqual(indices(), [4, 5, 6])

      yield* live(storageOptions(1), () => Effect.void)
      assert.deepStrictEqual(indices(), [6])
    }))

  it.effect("are retained even if they were taken again while current or retained", () =>
    Effect.gen(function*() {
      const disk = new SimulatedDisk()
      const storageOptions = { ...optionsOn("simulated", disk), snapshotsKept: 3 }
      const take = (storage: Opened, index: number) =>
        perform(storage, { _tag: "Take", index, bytes: stateOf(100, index) })
      yield* live(storageOptions, (storage) =>
        Effect.gen(function*() {
          yield* storage.write([write({ entries: entries(1, 1, 9) })])
          for (const again of [[], [1], [1, 2]]) {
            yield* Effect.forEach(again, (index) => take(storage, index))
            const index = again.length + 1
            yield* take(storage, index)
            yield* storage.write([write({ snapshot: snapshotOf(index, 1, stateOf(100, index)) })])
          }
        }))

      const files = disk.names.filter((name) => name.endsWith(".snapshot"))
      assert.deepStrictEqual(files.map((name) => Number(name.slice(0, 16))), [1, 2, 3])
    }))
})

describe("a snapshot with swapped blocks", () => {
  it.effect("is rejected when it is read, although each block is intact", () =>
    Effect.gen(function*() {
      const disk = new SimulatedDisk()
      const bytes = stateOf(3 * 65_536, 1)
      bytes.fill(0, 65_536, 2 * 65_536)
      const snapshot = snapshotOf(1, 1, bytes)
      yield* live(optionsOn("simulated", disk), (storage) =>
        Effect.gen(function*() {
          yield* storage.write([write({ entries: entries(1, 1, 1) })])
          yield* perform(storage, { _tag: "Take", index: 1, bytes })
          yield* storage.write([write({ snapshot })])
        }))
      const name = disk.names.find((each) => each.endsWith(".snapshot")) ?? assert.fail("no snapshot")
      const file = disk.bytesOf(name)
      const [start, size] = [4096, 65_536 + 4]
      const [first, second, rest] = [start, start + size, start + 2 * size]
      const parts = [file.subarray(0, first), file.subarray(second, rest), file.subarray(first, second)]
      const changed = replaced(disk.state, name, Buffer.concat([...parts, file.subarray(rest)]))

      const found = yield* live(
        optionsOn("simulated", new SimulatedDisk(changed)),
        (storage) => reason(storage.readSnapshot(snapshot, 0, bytes.length))
      )

      assert.strictEqual(found._tag, "Corrupt")
    }))
})

it.effect("a snapshot that never became current is deleted once a later one does", () =>
  Effect.gen(function*() {
    const disk = new SimulatedDisk()
    const [own, sent] = [stateOf(100, 1), stateOf(200, 2)]
    const snapshot = snapshotOf(5, 1, sent)
    yield* live(optionsOn("simulated", disk), (storage) =>
      Effect.gen(function*() {
        yield* storage.write([write({ entries: entries(1, 1, 6) })])
        yield* perform(storage, { _tag: "Take", index: 3, bytes: own })
        yield* storage.write(chunksOf(snapshot, sent, 200))
        yield* storage.write([write({ snapshot })])

        const files = disk.names.filter((name) => name.endsWith(".snapshot"))
        assert.deepStrictEqual(files.map((name) => name.slice(0, 16)), ["0000000000000005"])
      }))
  }))

describe("a record that references a snapshot", () => {
  it.effect("is not written if a different snapshot was received, because the referenced file would not exist", () =>
    Effect.gen(function*() {
      const storageOptions = optionsOn("simulated", new SimulatedDisk())
      const [sent, other] = [stateOf(4000, 1), stateOf(4000, 2)]
      yield* live(storageOptions, (storage) =>
        Effect.gen(function*() {
          yield* storage.write([write({ entries: entries(1, 1, 6) })])
          yield* storage.write(chunksOf(snapshotOf(4, 1, sent), sent, 3000))

          const found = yield* reason(storage.write([write({ snapshot: snapshotOf(4, 1, other) })]))

          assert.strictEqual(found._tag, "Corrupt")
        }))
      assert.strictEqual((yield* open(storageOptions)).log.last, 6)
    }))
})
