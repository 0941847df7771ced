/** A running node does not notice corruption in its log, so it may store a snapshot after the corrupt record. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { Log, Membership } from "effect-raft/engine"
import * as Recovery from "effect-raft/Recovery"
import { sampleOf } from "../../../../../test/fixtures/completeRun.ts"
import { boundaryAt, chunksOf, entries, perform, snapshotOf, stateOf, textOf } from "../../LongWorkload.ts"
import { optionsOn } from "../../recoveryChecks.ts"
import { powerLoss, replaced, SimulatedDisk } from "../../SimulatedDisk.ts"
import { identity, live, open, type Opened, write } from "../../workload.ts"

const bytes = stateOf(300, 1)

const take = (storage: Opened, index: number, boundary = 0, state = bytes) =>
  Effect.andThen(
    perform(storage, { _tag: "Take", index, bytes: state }),
    storage.write([write({ snapshot: snapshotOf(index, 1, state), boundary: boundaryAt(boundary, boundary && 1) })])
  )

const install = (storage: Opened, index: number) => {
  const snapshot = snapshotOf(index, 2, bytes)
  const installed = write({ truncateAfter: 2, snapshot, boundary: boundaryAt(index, 2) })
  return storage.write([...chunksOf(snapshot, bytes, 200), installed])
}

const append = (storage: Opened, ...indexes: ReadonlyArray<number>) =>
  Effect.forEach(indexes, (index) => storage.write([write({ entries: entries(index, 1, 1) })]))

/** Corrupts the record that contains `text`. */
const corrupted = (disk: SimulatedDisk, text: string): SimulatedDisk => {
  const name = disk.names.find((each) => disk.bytesOf(each).includes(text)) ?? assert.fail("no such record")
  const file = Buffer.from(disk.bytesOf(name))
  file.write("?", file.indexOf(text))
  return new SimulatedDisk(replaced(disk.state, name, file))
}

const [small, large] = [4096, 65_536]

it.effect.each<[string, number, number, (storage: Opened) => Effect.Effect<void, unknown>]>([
  ["covers the corrupt entry", large, 7, (storage) => take(storage, 7)],
  ["is in a later segment", small, 7, (storage) => take(storage, 7)],
  ["precedes intact entries", large, 5, (storage) => take(storage, 3)],
  ["has deleted earlier segments", small, 5, (storage) => take(storage, 4, 3)],
  ["replaces a snapshot at the same index", small, 5, (storage) => take(storage, 2)],
  ["was installed", large, 20, (storage) => install(storage, 20)],
  ["was installed over conflicting entries", large, 4, (storage) => install(storage, 4)]
])(
  "a corrupt log resumes from a snapshot that %s, after a crash at any point",
  ([, segmentBytes, last, act]) =>
    Effect.gen(function*() {
      const on = (disk: SimulatedDisk) => optionsOn("simulated", disk, segmentBytes)
      const original = new SimulatedDisk()
      yield* live(on(original), (storage) =>
        Effect.all([
          append(storage, 1, 2),
          take(storage, 2, 0, stateOf(100, 2)),
          append(storage, 3, 4, 5, 6, 7, 8),
          storage.write([write({ hardState: { term: 2, votedFor: "n2" } })]),
          act(storage)
        ]))
      const before = yield* open(on(original))
      const snapshot = before.snapshot ?? assert.fail("no snapshot")
      const check = Effect.fnUntraced(function*({ found, read, readSnapshot }: Opened) {
        assert.deepStrictEqual([found.snapshot, found.log.last], [snapshot, last])
        assert.isTrue(Log.holds(found.log, snapshot))
        assert.deepStrictEqual(found.hardState, { term: 3, votedFor: undefined })
        assert.strictEqual(Buffer.compare(yield* readSnapshot(snapshot, 0, snapshot.size), bytes), 0)
        for (let index = found.log.boundary.index + 1; index <= last; index++) {
          assert.strictEqual(textOf(yield* read(index, index, 1), index), textOf(entries(index, 1, 1), index))
        }
        return found.damaged
      })

      // An installation deletes the earlier segments, so the record survives only if the node crashes before that.
      const hasRecord = (each: SimulatedDisk) => each.names.some((name) => each.bytesOf(name).includes("6/1 "))
      const latest = [...original.history.map((state) => new SimulatedDisk(state)), original].findLast(hasRecord)
      const disk = corrupted(latest ?? original, "6/1 ")
      yield* live(on(disk), check)
      assert.deepStrictEqual(disk.calls, [])
      yield* live(on(disk), (storage) => Effect.andThen(storage.write([write({})]), check(storage)))

      const repaired = write({ hardState: { term: 3, votedFor: undefined }, isRepaired: true })
      for (const [step, state] of disk.history.entries()) {
        for (const kept of sampleOf([0, 1, 2, 3], 2, step)) {
          const again = new SimulatedDisk(
            powerLoss(state, { keepsSector: () => kept > 1, keepsName: () => kept % 2 > 0 })
          )
          const damaged = yield* live(on(again), (storage) => Effect.tap(check(storage), storage.write([repaired])))
          assert.deepInclude(damaged, Recovery.reachOf(before))
          assert.isUndefined(yield* live(on(again), check))
        }
      }
    })
)

const snapshotsOn = (disk: SimulatedDisk) =>
  disk.names.filter((name) => name.includes(".snapshot")).map((name) => name.replace(/^0+|-.*snapshot/g, ""))

it.effect("a snapshot of lost entries that no record references is set aside, and never deleted", () =>
  Effect.gen(function*() {
    let disk = new SimulatedDisk()
    const repaired = write({ hardState: { term: 9, votedFor: undefined }, isRepaired: true })
    for (const index of [2, 3, 1]) {
      yield* live(
        optionsOn("simulated", disk),
        (storage) => Effect.andThen(append(storage, 1, 2, 3), perform(storage, { _tag: "Take", index, bytes }))
      )
      disk = corrupted(disk, "1/1 ")
      yield* live(optionsOn("simulated", disk), (storage) => storage.write([repaired]))
    }
    yield* open(optionsOn("simulated", disk))
    assert.sameMembers(snapshotsOn(disk), ["1.orphaned", "2.orphaned", "3.orphaned"])
  }))

it.effect("a sole voter whose snapshot is ahead of its log does not start, and keeps the snapshot", () =>
  Effect.gen(function*() {
    const disk = new SimulatedDisk()
    const membership = Membership.make([{ id: identity.node, address: "" }])
    yield* live(optionsOn("simulated", disk), (storage) =>
      Effect.andThen(
        storage.write([write({ boundary: { index: 0, term: 0, membership } })]),
        perform(storage, { _tag: "Take", index: 3, bytes })
      ))
    const { message } = yield* Effect.flip(open(optionsOn("simulated", disk)))
    assert.match(message, /If voters were added.*replace this node.*put the missing log files back.*accept the loss/)
    assert.deepStrictEqual(snapshotsOn(disk), ["3"])
  }))

/** Takes snapshots at 1, 2 and 3, and then replaces the log with a copy that ends at entry 1. */
const withLostEnd = Effect.fnUntraced(function*(voters: ReadonlyArray<string>, snapshotsKept: number) {
  const disk = new SimulatedDisk()
  const options = { ...optionsOn("simulated", disk, large), snapshotsKept }
  const boundary = { index: 0, term: 0, membership: Membership.make(voters.map((id) => ({ id, address: "" }))) }
  const advanceTo = (index: number) =>
    live(options, (storage) =>
      Effect.all([
        append(storage, index),
        perform(storage, { _tag: "Take", index, bytes }),
        storage.write([write({ snapshot: snapshotOf(index, 1, bytes), boundary })])
      ]))
  yield* advanceTo(1)
  const name = disk.names.find((each) => each.endsWith(".wal")) ?? assert.fail("no log")
  const earlier = Buffer.from(disk.bytesOf(name))
  yield* Effect.forEach([2, 3], advanceTo)
  return new SimulatedDisk(replaced(disk.state, name, earlier))
})

it.effect("snapshots that are ahead of a log without checksum errors are set aside", () =>
  Effect.gen(function*() {
    const disk = yield* withLostEnd([identity.node, "other"], 3)
    yield* open(optionsOn("simulated", disk))
    assert.sameMembers(snapshotsOn(disk), ["1", "2.orphaned", "3.orphaned"])
  }))

it.effect("a sole voter is not advised to accept the loss if the remaining log lacks its snapshot", () =>
  Effect.gen(function*() {
    const { message } = yield* Effect.flip(open(optionsOn("simulated", yield* withLostEnd([identity.node], 1))))
    assert.include(message, "includes entry 3")
    assert.notInclude(message, "accept the loss")
  }))
