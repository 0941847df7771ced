import { assert, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { MemoryStorage } from "effect-raft"
import { TestClock } from "effect/testing"
import { CheckpointFiles } from "../../../../src/internal/checks/replay/checkpointFiles.ts"
import { empty } from "../../../../src/internal/checks/replay/replayRecord.ts"

const state = Stream.make(Uint8Array.of(1))

/** Checkpoints of the entries 10 and 20. */
const make = Effect.fnUntraced(function*(isReplaying: () => boolean) {
  const disk = MemoryStorage.makeDisk()
  const storage = yield* MemoryStorage.make(disk)
  yield* storage.open({ cluster: "raft", node: "n1", incarnation: 1 })
  const checkpoints = new CheckpointFiles(storage.files!, empty, isReplaying)
  yield* Effect.forkScoped(checkpoints.run)
  const latest = yield* checkpoints.save(20, state, yield* checkpoints.save(10, state, undefined))
  return { checkpoints, latest, names: Effect.map(TestClock.adjust(1000), () => [...disk.files?.keys() ?? []].sort()) }
})

it.effect("deletes only the checkpoints that the snapshot covers", () =>
  Effect.gen(function*() {
    const { checkpoints, names } = yield* make(() => false)
    checkpoints.onSnapshotStored(19)
    assert.deepStrictEqual(yield* names, ["checkpoint-b"])
    checkpoints.onSnapshotStored(20)
    assert.deepStrictEqual(yield* names, [])
  }))

it.effect("keeps a covered checkpoint until the replay has ended", () =>
  Effect.gen(function*() {
    let isReplaying = true
    const { checkpoints, names } = yield* make(() => isReplaying)
    checkpoints.onSnapshotStored(20)
    assert.lengthOf(yield* names, 2)
    isReplaying = false
    checkpoints.review()
    assert.deepStrictEqual(yield* names, [])
  }))

it.effect("keeps a new checkpoint that is being saved under the name of a covered one", () =>
  Effect.gen(function*() {
    const { checkpoints, latest, names } = yield* make(() => false)
    const slow = Stream.tap(state, () => Effect.sleep(100))
    yield* Effect.forkChild(checkpoints.save(30, slow, latest), { startImmediately: true })
    checkpoints.onSnapshotStored(20)
    assert.deepStrictEqual(yield* names, ["checkpoint-a"])
  }))

it.effect("purges the covered checkpoints at once, and reports an old one that is still in use", () =>
  Effect.gen(function*() {
    let isReplaying = true
    const { checkpoints, names } = yield* make(() => isReplaying)
    checkpoints.onSnapshotStored(19)
    assert.isTrue(yield* checkpoints.purge(11))
    isReplaying = false
    assert.isFalse(yield* checkpoints.purge(20))
    assert.deepStrictEqual(yield* names, ["checkpoint-b"])
  }))
