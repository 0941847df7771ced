/**
 * Recovery checks: opens a simulated disk after a crash or fault during the long workload, and continues writing to it.
 */
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import {
  assertContents,
  boundaryAt,
  entries,
  expectations,
  type Expected,
  perform,
  snapshotOf,
  stateOf,
  type Step,
  steps,
  withoutSizes,
  writesUpTo
} from "./LongWorkload.ts"
import { assertClean } from "./obsoleteFiles.ts"
import { SimulatedDisk, type State } from "./SimulatedDisk.ts"
import { live, type StorageOptions, write } from "./workload.ts"

/**
 * With the smallest segments, each holds one write and batches may be fsynced in the thread pool. Larger segments have
 * preallocated zeros, and small batches are fsynced on the event loop.
 */
export const optionsOn = (directory: string, disk: SimulatedDisk, segmentBytes = 4096): StorageOptions => ({
  directory,
  disk: disk.layer,
  segmentBytes,
  syncOn: segmentBytes > 4096 ? "event-loop" : "thread-pool"
})

/** Runs all steps on one disk. Returns how many writes had been acknowledged at each call. */
export const recorded = Effect.fnUntraced(function*(directory: string, segmentBytes?: number) {
  const disk = new SimulatedDisk()
  const acknowledged: Array<number> = []
  const acknowledge = (count: number) => {
    while (acknowledged.length <= disk.calls.length) acknowledged.push(count)
  }
  yield* live(
    optionsOn(directory, disk, segmentBytes),
    (storage) =>
      Effect.forEach(steps, (step, stepIndex) =>
        Effect.map(perform(storage, step), () => {
          // A write is acknowledged after its last call.
          while (acknowledged.length < disk.calls.length) acknowledged.push(writesUpTo(steps, stepIndex))
          acknowledge(writesUpTo(steps, stepIndex + 1))
        }), { discard: true })
  )
  return { disk, acknowledged }
})

export const all = expectations(steps)

/** Returns the expected state that matches the recovered one. It must include at least `minWrites` writes. */
const findIn = (found: Expected["recovered"], minWrites: number, what: string): Expected => {
  const plain = JSON.stringify(withoutSizes(found))
  const expected = all.slice(minWrites).find(({ recovered }) => JSON.stringify(withoutSizes(recovered)) === plain)
  return expected ?? assert.fail(`${what}: found ${plain}, which matches no state after ${minWrites} or more writes`)
}

/** Performs further writes on the recovered disk. */
export const continueWriting = Effect.fnUntraced(function*(
  directory: string,
  disk: SimulatedDisk,
  from: Expected,
  segmentBytes?: number
) {
  const { last, runs } = from.recovered.log
  const term = 9
  const state = stateOf(1500, 9)
  const more: ReadonlyArray<Step> = [
    { _tag: "Write", writes: [write({ entries: entries(last + 1, term, 3) }), write({ truncateAfter: last + 2 })] },
    { _tag: "Take", index: last + 1, bytes: state },
    {
      _tag: "Write",
      writes: [write({ snapshot: snapshotOf(last + 1, term, state), boundary: boundaryAt(last + 1, term) })]
    },
    { _tag: "Write", writes: [write({ entries: entries(last + 3, term, 1) })] }
  ]
  const expected = expectations(more, [state], from).at(-1) ?? from
  yield* live(
    optionsOn(directory, disk, segmentBytes),
    (storage) => Effect.forEach(more, (step) => perform(storage, step))
  )
  yield* live(optionsOn(directory, disk, segmentBytes), (storage) => {
    assert.deepStrictEqual(withoutSizes(storage.found), expected.recovered, `${runs.length}`)
    return assertContents(storage, expected)
  })
  assertClean(disk)
})

/**
 * Opens the disk, and asserts that its state is an expected one, that no obsolete file remains, and that all data is
 * readable.
 */
export const assertRecovers = Effect.fnUntraced(function*(
  directory: string,
  start: State,
  minWrites: number,
  what: string,
  segmentBytes?: number
) {
  const disk = new SimulatedDisk(start)
  const expected = yield* live(optionsOn(directory, disk, segmentBytes), (storage) => {
    const state = findIn(storage.found, minWrites, what)
    assertClean(disk)
    for (const name of disk.names.filter((each) => each.endsWith(".orphaned"))) {
      assert.isAbove(Number.parseInt(name, 10), storage.found.log.last, `${what}: ${name} is not ahead of the log`)
    }
    return Effect.as(assertContents(storage, state), state)
  })
  assert.strictEqual(disk.openFiles, 0)
  return { disk, expected }
})
