import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { basename } from "node:path"
import { boundaryAt, perform, snapshotOf, stateOf } from "../../LongWorkload.ts"
import { optionsOn } from "../../recoveryChecks.ts"
import { SimulatedDisk } from "../../SimulatedDisk.ts"
import { commands, live, type Opened, write } from "../../workload.ts"

const compact = Effect.fnUntraced(function*(storage: Opened, index: number) {
  const bytes = stateOf(100, index)
  yield* perform(storage, { _tag: "Take", index, bytes })
  yield* storage.write([write({ snapshot: snapshotOf(index, 1, bytes), boundary: boundaryAt(index, 1) })])
})

const fileWith = (storage: Opened, term: number, index: number) =>
  Effect.map(storage.erasure!.logFileWith({ term, index }), (path) => path && basename(path))

it.effect("names the file of an earlier process that has a compacted entry, until that file is deleted", () =>
  Effect.gen(function*() {
    const disk = new SimulatedDisk()
    const options = optionsOn("simulated", disk, 1024 * 1024)
    const holder = () => disk.names.find((name) => name.endsWith(".wal") && disk.bytesOf(name).includes("<secret>"))
    yield* live(options, (storage) => storage.write([write({ entries: commands(1, 1, "<secret>", "kept") })]))
    yield* live(options, (storage) =>
      Effect.gen(function*() {
        yield* compact(storage, 1)
        assert.isDefined(holder())
        assert.strictEqual(yield* fileWith(storage, 1, 1), holder())
        yield* compact(storage, 2)
        assert.deepStrictEqual([yield* fileWith(storage, 1, 1), holder()], [undefined, undefined])
      }))
  }))

it.effect("a file may have an entry unless the log had its term and its index when the file started", () =>
  live(optionsOn("simulated", new SimulatedDisk(), 1024 * 1024), (storage) =>
    Effect.gen(function*() {
      yield* storage.write([write({ entries: commands(1, 1, "a", "b", "c") })])
      yield* compact(storage, 3)
      const found = yield* Effect.all([fileWith(storage, 1, 3), fileWith(storage, 1, 4), fileWith(storage, 2, 3)])
      assert.deepStrictEqual(found.map((name) => name !== undefined), [false, true, true])
    })))
