/** Each safeguard of a disk's history, against a log whose answers the test sets. */
import { assert, it } from "@effect/vitest"
import { Effect, Exit, Fiber, Stream } from "effect"
import { Log, LogPosition, type State } from "effect-raft/engine"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import { TestClock } from "effect/testing"
import { StoredMachine } from "../../../src/internal/disk/storedMachine.ts"
import { log } from "../../fixtures/Nodes.ts"
import * as Bank from "./Bank.ts"

type Position = LogPosition.LogPosition

const at = (index: number, term = 1): Position => ({ term, index })

/** The first term after a disaster recovery. */
const recovered = LogPosition.nextEpoch(1)

const fiveEntries = log([1, 1, 1, 1, 1])

const bind = Effect.fnUntraced(function*(stored: StoredMachine, own: Log.Log) {
  const storage = yield* MemoryStorage.make(MemoryStorage.makeDisk())
  const loaded = yield* storage.open({ cluster: "test", node: "n1", incarnation: 1 })
  yield* stored.bind({ id: 1, node: "n1", loaded: { ...loaded, log: own } })
})

/** Starts a machine whose disk ends at `position`. Until `decide` is called, no entry is committed. */
const start = Effect.fnUntraced(function*(position: Position, own = fiveEntries, options: Bank.Options = {}) {
  const disk = Object.assign(new Bank.BankDisk(), { log: 1 })
  disk.journal.push({ ...disk.content, position })
  const stored = new StoredMachine("the bank", Bank.machineOf(disk, options))
  yield* bind(stored, own)
  const now: { last: Position; outcomeOf: (entry: Position) => State.Outcome } = {
    last: Log.lastPosition(own),
    outcomeOf: () => "InProgress"
  }
  const membership = Log.membership(own)
  yield* Effect.forkChild(
    stored.confirm({
      outcomeOf: (entry) => Effect.sync(() => now.outcomeOf(entry)),
      summary: Effect.sync(() => ({ id: "n1", term: now.last.term, last: now.last, commit: 0, membership }))
    }),
    { startImmediately: true }
  )
  return {
    disk,
    stored,
    read: Effect.suspend(() => stored.call(() => Effect.sync(() => disk.content.position.index))),
    /** Sets the end of the log and the outcome of its entries. */
    decide: (last: Position, outcome: State.Outcome | typeof now.outcomeOf) =>
      Effect.suspend(() => {
        Object.assign(now, { last, outcomeOf: typeof outcome === "string" ? () => outcome : outcome })
        return TestClock.adjust(100)
      }),
    /** Restores a snapshot whose last change is at `last`. */
    restore: (last: Position) => {
      const bytes = new TextEncoder().encode(JSON.stringify({ ...disk.content, position: last }))
      return stored.restore(Stream.succeed(bytes), { id: stored.id, last: last.index, term: last.term })
    }
  }
})

type Started = Effect.Success<ReturnType<typeof start>>

const expectHalt = Effect.fnUntraced(function*(effect: Effect.Effect<unknown>, reason: string) {
  const exit = yield* Effect.exit(effect)
  assert.include(Exit.isFailure(exit) ? String(exit.cause) : "it has succeeded", reason)
})

it.effect.each([
  { disk: 4, last: 4.5, restores: 1 },
  { disk: 4.5, last: 5, restores: 1 },
  { disk: 4.5, last: 4.5, restores: 0 },
  { disk: 5, last: 4.5, restores: 0 }
])("a disk is kept only if it has the last change of the snapshot (%j)", (expected) =>
  Effect.gen(function*() {
    const { disk, restore } = yield* start(at(expected.disk))
    yield* restore(at(expected.last))
    assert.strictEqual(disk.restores, expected.restores)
  }))

it.effect("a disk is not kept if the snapshot does not know its last command", () =>
  Effect.gen(function*() {
    const { disk, restore } = yield* start(at(5))
    yield* restore(at(1, 0))
    assert.strictEqual(disk.restores, 1)
  }))

it.effect("a diverged disk is not kept, even if it cannot be discarded", () =>
  Effect.gen(function*() {
    const { disk, restore, stored } = yield* start(at(5))
    Object.assign(stored.machine, { repair: undefined })
    stored.markDiverged(false)
    yield* restore(at(4))
    assert.strictEqual(disk.restores, 1)
  }))

it.effect.each(
  [
    { outcome: "Committed", last: at(9), index: 7 },
    { outcome: "Rejected", last: at(9, 2), index: 0 },
    { outcome: "Unknown", last: at(9, 2), index: 7 },
    { outcome: "Unknown", last: at(9, recovered), index: 0 }
  ] as const
)(
  "a disk that is ahead of its log is unused until the log decides (%j)",
  ({ index, last, outcome }) =>
    Effect.gen(function*() {
      const { decide, read, stored } = yield* start(at(7))
      const reading = yield* Effect.forkChild(read)
      yield* TestClock.adjust(1000)
      assert.isUndefined(reading.pollUnsafe())
      assert.deepStrictEqual([stored.isAhead(9), stored.storedIndex, stored.isReadable], [true, 0, false])
      yield* decide(last, outcome)
      assert.strictEqual(yield* Fiber.join(reading), index)
      assert.deepStrictEqual([stored.isAhead(9), stored.storedIndex, stored.isReadable], [false, index, true])
    })
)

it.effect("a disk is reset once an entry of a later term has committed before its last command", () =>
  Effect.gen(function*() {
    const { decide, disk } = yield* start(at(7))
    yield* decide(at(6, 2), "InProgress")
    assert.strictEqual(disk.resets, 0)
    yield* decide(at(6, 2), ({ index }) => index <= 6 ? "Committed" : "InProgress")
    assert.strictEqual(disk.resets, 1)
  }))

it.effect("a disk from before a disaster recovery is suspect, although the log has compacted its index", () =>
  Effect.gen(function*() {
    const compacted = Log.beginAt(fiveEntries, { ...fiveEntries.boundary, ...at(9, recovered) })
    const { decide, read, stored } = yield* start(at(7), compacted)
    yield* decide(at(9, recovered), "Unknown")
    assert.deepStrictEqual([stored.storedIndex, stored.isReadable], [0, false])
    assert.strictEqual(yield* read, 0)
  }))

it.effect("a command in the log is no longer presumed once a disaster recovery has happened", () =>
  Effect.gen(function*() {
    const { decide, read } = yield* start(at(5))
    assert.strictEqual(yield* read, 5)
    yield* decide(at(6, recovered), "InProgress")
    const reading = yield* Effect.forkChild(read, { startImmediately: true })
    yield* decide(at(6, recovered), "Rejected")
    assert.strictEqual(yield* Fiber.join(reading), 0)
  }))

it.effect.each(["Committed", "Rejected"] as const)(
  "two calls can wait for the same outcome (%s)",
  (outcome) =>
    Effect.gen(function*() {
      const { decide, read } = yield* start(at(5))
      yield* decide(at(6, recovered), "InProgress")
      const reading = yield* Effect.forkChild(Effect.all([read, read], { concurrency: 2 }), { startImmediately: true })
      yield* decide(at(6, recovered), outcome)
      assert.deepStrictEqual(yield* Fiber.join(reading), outcome === "Committed" ? [5, 5] : [0, 0])
    })
)

it.effect.each([
  { what: "a command", skip: ({ stored }: Started) => stored.apply([{ position: at(2), payload: new Uint8Array() }]) },
  { what: "a snapshot", skip: ({ restore }: Started) => restore(at(2)) }
])("a disk that is reset after it has skipped $what is unusable until a restore", ({ skip }) =>
  Effect.gen(function*() {
    const started = yield* start(at(5))
    const { decide, read, restore, stored } = started
    yield* skip(started)
    yield* decide(at(6, recovered), "Rejected")
    yield* expectHalt(read, "restart this node")
    assert.isFalse(stored.isReadable)
    yield* restore(at(6, recovered))
    assert.strictEqual(yield* read, 6)
  }))

it.effect("asking whether the disk contains a change does not count as skipping it", () =>
  Effect.gen(function*() {
    const { decide, read, stored } = yield* start(at(5))
    assert.deepStrictEqual([5, 5.5].map((index) => stored.contains(at(index))), [true, false])
    yield* decide(at(6, recovered), "Rejected")
    assert.strictEqual(yield* read, 0)
  }))

it.effect.each([
  { last: at(4), resets: 1 },
  { last: at(5, recovered), resets: 1 },
  { last: at(5), resets: 0 },
  { last: undefined, resets: 1 }
])(
  "a snapshot from after a disaster recovery resets a disk with dropped commands (%j)",
  ({ last, resets }) =>
    Effect.gen(function*() {
      const { disk, restore, stored } = yield* start(at(5))
      stored.beforeRestore(recovered)
      yield* last === undefined ? stored.restoreEmpty : restore(last)
      assert.strictEqual(disk.resets, resets)
    })
)

it.effect("a part without a disk stops if a disaster recovery has dropped all its commands", () =>
  Effect.gen(function*() {
    const { stored } = yield* start(at(0), fiveEntries, { isVolatile: true })
    stored.dispatched(at(5))
    stored.beforeRestore(recovered)
    yield* expectHalt(stored.restoreEmpty, "dropped all commands")
  }))

it.effect("an illegal transition halts", () =>
  Effect.gen(function*() {
    const { stored } = yield* start(at(0), fiveEntries, { isVolatile: true })
    yield* expectHalt(
      Effect.orDie(Effect.scoped(bind(stored, fiveEntries))),
      "cannot change from Confirmed to Confirmed"
    )
  }))
