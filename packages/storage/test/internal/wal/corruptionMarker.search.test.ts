import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { Chance } from "effect-raft/engine"
import * as Recovery from "effect-raft/Recovery"
import * as SegmentHeader from "../../../src/internal/wal/segmentHeader.ts"
import * as WalRecord from "../../../src/internal/wal/walRecord.ts"
import { boundaryAt, entries, textOf } from "../../LongWorkload.ts"
import { optionsOn } from "../../recoveryChecks.ts"
import { type CrashModel, powerLoss, replaced, SimulatedDisk, type State } from "../../SimulatedDisk.ts"
import { live, open, reason, write } from "../../workload.ts"

const directory = "simulated"
const reach = { term: 2, last: 12, lastTerm: 2 }

/** The node's writes, one per batch. Tests do not corrupt the last one, because that could be a torn write. */
const written = [
  write({ boundary: boundaryAt(0, 0), hardState: { term: 1, votedFor: "n1" } }),
  ...[1, 3, 5, 7, 9].map((first) => write({ entries: entries(first, 1, 2, 100) })),
  write({ hardState: { term: 2, votedFor: "n2" } }),
  write({ entries: entries(11, 2, 2) })
]

/**
 * A directory with several segments, and the offsets of the records that can be corrupted, with the state before each.
 */
const filled = Effect.gen(function*() {
  const disk = new SimulatedDisk()
  yield* live(optionsOn(directory, disk), (storage) => Effect.forEach(written, (each) => storage.write([each])))
  const records: Array<{ readonly name: string; readonly offset: number; readonly size: number; count: number }> = []
  let count = 0
  for (const name of disk.names) {
    const bytes = disk.bytesOf(name)
    const decoded = SegmentHeader.decode(bytes)
    if (decoded._tag !== "Header") return assert.fail("no header")
    const { seed, size: start } = decoded.header
    for (let offset = start; offset < bytes.length;) {
      const head = WalRecord.decodeHeader(seed, bytes.subarray(offset)) ?? assert.fail("no record")
      const size = WalRecord.headerSize + head.size
      const body = WalRecord.decodeBody(bytes.subarray(offset + WalRecord.headerSize, offset + size))
      if (body?._tag === "Write" && count < written.length - 1) records.push({ name, offset, size, count })
      if (body?._tag === "Write") count++
      offset += size
    }
  }
  assert.isAbove(disk.names.length, 2)
  // The seal follows the writes.
  assert.strictEqual(count, written.length + 1)
  return { disk, records }
})

const flipped = (state: State, name: string, offset: number): State => {
  const bytes = Buffer.from(new SimulatedDisk(state).bytesOf(name))
  bytes[offset] = (bytes[offset] ?? 0) ^ 0x04
  return replaced(state, name, bytes)
}

/** The expected log after this many writes. */
const logAfter = (count: number) => written.slice(0, count).reduce(Recovery.after, Recovery.fresh)

const added = (first: number) => write({ entries: entries(first, 3, 1) })
const repaired = write({ hardState: { term: 3, votedFor: "n3" }, isRepaired: true })

/** Opens the directory, and checks the entries, their terms, and the reported corruption. */
const find = (disk: SimulatedDisk, lastIntact: number) =>
  live(optionsOn(directory, disk), ({ found, read }) =>
    Effect.gen(function*() {
      const { damaged, log } = found
      if (log.last > 0) {
        const all = yield* read(1, log.last, 1_000_000)
        for (let index = 1; index <= log.last; index++) {
          const expected = entries(index, index > lastIntact ? 3 : index > 10 ? 2 : 1, 1, index > 10 ? 20 : 100)
          const text = index > lastIntact ? entries(index, 3, 1) : expected
          assert.strictEqual(textOf(all, index), textOf(text, index))
        }
      }
      const reported = damaged && { term: damaged.term, last: damaged.last, lastTerm: damaged.lastTerm }
      return { reported, last: log.last, hardState: found.hardState }
    }))

/**
 * Truncates the corruption after entry `last`, and asserts that the whole loss is still reported after a power loss at
 * any call. Returns the disk.
 */
const staysReported = Effect.fnUntraced(function*(start: State, last: number, segmentBytes?: number) {
  const disk = new SimulatedDisk(start)
  yield* live(optionsOn(directory, disk, segmentBytes), (storage) => storage.write([added(last + 1)]))
  for (const [at, state] of disk.history.entries()) {
    for (const model of crashModels(at)) {
      const again = new SimulatedDisk(powerLoss(state, model))
      const found = yield* find(again, last)
      assert.deepStrictEqual(found.reported, reach, `after entry ${last}, call ${at}`)
      assert.deepStrictEqual(found.hardState, { term: 3, votedFor: undefined })
      assert.include([last, last + 1], found.last)
      // The node may have reported the recovered term to its peers, and continues in that term.
      const next = added(found.last + 1)
      yield* live(optionsOn(directory, again), (storage) => storage.write([next, write({})]))
      assert.deepStrictEqual((yield* find(again, last)).reported, reach)
    }
  }
  return disk
})

describe("a log that has lost a durable record", () => {
  it.effect("opens up to that record in a higher term, and reports its former end until a write marks it as repaired", () =>
    Effect.gen(function*() {
      const { disk: original, records } = yield* filled
      for (const { count, name, offset, size } of records) {
        for (const at of [offset, offset + 10, offset + WalRecord.headerSize, offset + size - 1]) {
          const disk = new SimulatedDisk(flipped(original.state, name, at))
          const { last } = logAfter(count).log
          const expected = { reported: reach, last, hardState: { term: 3, votedFor: undefined } }
          for (let times = 0; times < 2; times++) assert.deepStrictEqual(yield* find(disk, last), expected)
          assert.deepStrictEqual(disk.calls, [])

          yield* live(optionsOn(directory, disk), (storage) => storage.write([added(last + 1)]))
          const after = { reported: reach, last: last + 1, hardState: { term: 3, votedFor: undefined } }
          for (let times = 0; times < 2; times++) assert.deepStrictEqual(yield* find(disk, last), after)

          // Marking the log as repaired is idempotent.
          yield* live(optionsOn(directory, disk), ({ write }) => Effect.andThen(write([repaired]), write([repaired])))
          const whole = { reported: undefined, last: last + 1, hardState: { term: 3, votedFor: "n3" } }
          assert.deepStrictEqual(yield* find(disk, last), whole)
          assert.isTrue(disk.names.every((each) => each.endsWith(".wal")), disk.names.join())
        }
      }
    }))

  it.effect("has only its own segments open after the first write", () =>
    Effect.gen(function*() {
      const { disk: original, records } = yield* filled
      const { name, offset } = records[0] ?? assert.fail("too few records")
      const disk = new SimulatedDisk(flipped(original.state, name, offset + 40))
      yield* live(optionsOn(directory, disk), (storage) =>
        Effect.gen(function*() {
          yield* storage.write([write({})])
          assert.strictEqual(disk.openFiles, disk.names.filter((each) => each.endsWith(".wal")).length)
        }))
    }))

  it.effect("continues in new segments that agree on the term after the corruption", () =>
    Effect.gen(function*() {
      const { disk: original, records } = yield* filled
      const { count, name, offset } = records[2] ?? assert.fail("too few records")
      const disk = new SimulatedDisk(flipped(original.state, name, offset + 40))
      const { last } = logAfter(count).log
      yield* live(
        optionsOn(directory, disk),
        (storage) =>
          Effect.forEach(
            [1, 2, 3, 4],
            (at) => storage.write([write({ entries: entries(last + at, 2, 1, 1000) })])
          )
      )

      const { damaged, hardState, log } = yield* open(optionsOn(directory, disk))

      assert.strictEqual(damaged?.last, 12)
      assert.deepStrictEqual([log.last, hardState], [last + 4, { term: 3, votedFor: undefined }])
    }))

  it.effect("reports both losses if a second one follows", () =>
    Effect.gen(function*() {
      const { disk: original, records } = yield* filled
      const [first, , third] = records.slice(1)
      if (first === undefined || third === undefined) return assert.fail("too few records")
      const disk = new SimulatedDisk(flipped(original.state, third.name, third.offset + 40))
      const { last } = logAfter(third.count).log
      yield* live(optionsOn(directory, disk), (storage) => storage.write([write({ entries: entries(last + 1, 2, 1) })]))

      const again = new SimulatedDisk(flipped(disk.state, first.name, first.offset + 40))

      const { last: left } = logAfter(first.count).log
      const found = yield* find(again, left)
      assert.deepStrictEqual([found.reported, found.last], [{ ...reach, term: 3 }, left])
    }))

  it.effect("never reports a smaller loss after a crash at any point of truncation or repair", () =>
    Effect.gen(function*() {
      const { disk: original, records } = yield* filled
      for (const { count, name, offset, size } of records.filter((_, at) => at % 2 === 1)) {
        const start = flipped(original.state, name, offset + size - 1)
        const { last } = logAfter(count).log
        const disk = yield* staysReported(start, last)

        const repairedDisk = new SimulatedDisk(disk.state)
        yield* live(optionsOn(directory, repairedDisk), (storage) => storage.write([repaired]))
        for (const [at, state] of repairedDisk.history.entries()) {
          for (const model of crashModels(at)) {
            const found = yield* find(new SimulatedDisk(powerLoss(state, model)), last)
            assert.strictEqual(found.last, last + 1)
            if (found.reported === undefined) assert.deepStrictEqual(found.hardState, { term: 3, votedFor: "n3" })
            else assert.deepStrictEqual(found.reported, reach)
          }
        }
      }
    }))

  it.effect("never reports a smaller loss if the rest of the log is in the same segment", () =>
    Effect.gen(function*() {
      const disk = new SimulatedDisk()
      const storageOptions = optionsOn(directory, disk, 65_536)
      yield* live(storageOptions, (storage) => Effect.forEach(written, (each) => storage.write([each])))
      const name = disk.names[0] ?? ""

      yield* staysReported(flipped(disk.state, name, disk.bytesOf(name).indexOf("5/1 ")), 4, 65_536)
    }))

  it.effect("is rejected if the corruption marker is itself corrupt", () =>
    Effect.gen(function*() {
      const { disk: original, records } = yield* filled
      const { name, offset } = records[3] ?? assert.fail("too few records")
      const disk = new SimulatedDisk(flipped(original.state, name, offset + 40))
      yield* live(optionsOn(directory, disk), (storage) => storage.write([write({})]))
      const size = disk.bytesOf("damage").length
      for (let at = 0; at < size; at++) {
        const found = yield* reason(open(optionsOn(directory, new SimulatedDisk(flipped(disk.state, "damage", at)))))
        assert.strictEqual(found._tag, "Corrupt")
      }
      const short = replaced(disk.state, "damage", disk.bytesOf("damage").subarray(0, size - 1))
      assert.strictEqual((yield* reason(open(optionsOn(directory, new SimulatedDisk(short)))))._tag, "Corrupt")
    }))
})

const crashModels = (seed: number): ReadonlyArray<CrashModel> => {
  let state = seed
  const nextBoolean = () => {
    const [value, next] = Chance.draw(state)
    state = next
    return value % 2 === 0
  }
  return [
    { keepsSector: () => true, keepsName: () => true },
    { keepsSector: () => false, keepsName: () => false },
    { keepsSector: nextBoolean, keepsName: nextBoolean }
  ]
}
