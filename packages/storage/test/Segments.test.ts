import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Entries from "effect-raft/Entries"
import type { Identity, StorageWrite } from "effect-raft/Storage"
import { basename } from "node:path"
import { Disk } from "../src/internal/disk/disk.ts"
import * as SegmentHeader from "../src/internal/wal/segmentHeader.ts"
import * as WalRecord from "../src/internal/wal/walRecord.ts"
import { all, lifeOn } from "./afterlife.ts"
import { boundaryAt, entries, isAllThere, perform, snapshotOf, stateOf, steps, textOf } from "./LongLife.ts"
import { removed, replaced, SimulatedDisk, type State } from "./SimulatedDisk.ts"
import { temporaryDirectory } from "./temporaryDirectory.ts"
import { commands, diskWith, headerSize, identity, live, open, reason, write } from "./workload.ts"

/** A directory with several files of the log, all of which are needed, and a snapshot. */
const filled = Effect.gen(function*() {
  const directory = yield* temporaryDirectory
  const disk = new SimulatedDisk()
  // The last write installs a snapshot from another node. Entries follow.
  yield* live(lifeOn(directory, disk), (storage) =>
    Effect.andThen(
      Effect.forEach(steps.slice(0, 17), (step) => perform(storage, step)),
      storage.write([write({ entries: entries(56, 6, 1) })])
    ))
  // The next start removes files that are no longer needed.
  yield* live(lifeOn(directory, disk), () => Effect.void)
  const logs = disk.names.filter((name) => name.endsWith(".wal"))
  const snapshot = disk.names.find((name) => name.endsWith(".snapshot")) ?? assert.fail("no snapshot")
  const [oldest, second, newest] = [logs[0] ?? "", logs[1] ?? "", logs.at(-1) ?? ""]
  assert.isAbove(logs.length, 2)
  return { directory, disk, logs, snapshot, oldest, second, newest }
})

/** Checks that opening the directory fails, and that no file is changed. */
const isRefused = Effect.fnUntraced(function*(
  directory: string,
  state: State,
  name: string,
  offset: number,
  detail = /./
) {
  const disk = new SimulatedDisk(state)
  const before = new Map(disk.names.map((each) => [each, disk.bytesOf(each)]))
  const found = yield* reason(live(lifeOn(directory, disk), () => Effect.void))
  if (found._tag !== "Corrupt") return assert.fail(`${found._tag}: ${found.message}`)
  assert.deepStrictEqual([basename(found.path), found.offset], [name, offset])
  assert.match(found.detail, detail)
  assert.deepStrictEqual(new Map(disk.names.map((each) => [each, disk.bytesOf(each)])), before)
  assert.deepStrictEqual(disk.calls, [])
})

/**
 * Checks that opening the directory reports the loss of everything up to entry 56 of term 6, and that no file is
 * changed.
 */
const isReported = Effect.fnUntraced(function*(directory: string, state: State, name: string, offset: number) {
  const disk = new SimulatedDisk(state)
  const { damaged } = yield* live(lifeOn(directory, disk), ({ found }) => Effect.succeed(found))
  if (damaged === undefined) return assert.fail("nothing is reported")
  assert.deepStrictEqual([basename(damaged.found.path), damaged.found.offset], [name, offset])
  assert.deepStrictEqual([damaged.last, damaged.lastTerm], [56, 6])
  assert.deepStrictEqual(disk.calls, [])
})

const flipped = (bytes: Buffer, offset: number): Buffer => {
  const result = Buffer.from(bytes)
  result[offset] = (result[offset] ?? 0) ^ 0x10
  return result
}

/** The offsets of the records of a file, and the end of the last one. */
const placesIn = (bytes: Buffer): ReadonlyArray<number> => {
  const decoded = SegmentHeader.decode(bytes)
  if (decoded._tag !== "Header") return assert.fail("no header")
  const places = [decoded.header.size]
  for (let at = decoded.header.size; at < bytes.length;) {
    at += WalRecord.headSize + (WalRecord.decodeHead(decoded.header.seed, bytes.subarray(at))?.size ?? assert.fail())
    places.push(at)
  }
  return places
}

describe("damage to one file of a log", () => {
  it.effect("is reported in each file but the last, even at its very end, because no crash can have torn it", () =>
    Effect.gen(function*() {
      const { directory, disk, oldest, second } = yield* filled
      for (const name of [oldest, second]) {
        const bytes = disk.bytesOf(name)
        const places = placesIn(bytes)
        // Each file but the first begins with a checkpoint.
        for (const [count, place] of places.slice(0, -1).entries()) {
          if (count === 0) continue
          const end = places[count + 1] ?? 0
          for (const offset of [place, place + 9, place + WalRecord.headSize, (place + end) >> 1, end - 1]) {
            yield* isReported(directory, replaced(disk.state, name, flipped(bytes, offset)), name, place)
          }
        }
        const last = places.at(-2) ?? 0
        yield* isReported(directory, replaced(disk.state, name, bytes.subarray(0, bytes.length - 1)), name, last)
        const longer = Buffer.concat([bytes, Buffer.alloc(20)])
        yield* isReported(directory, replaced(disk.state, name, longer), name, bytes.length)
      }
    }))

  it.effect("is refused in a checkpoint, even if it is the only record of the last file or the only file", () =>
    Effect.gen(function*() {
      const { directory, disk, logs, newest } = yield* filled
      const bytes = disk.bytesOf(newest)
      const [start = 0, end = 0] = placesIn(bytes)
      const alone = replaced(disk.state, newest, bytes.subarray(0, end))
      const only = logs.slice(0, -1).reduce(removed, alone)
      for (const state of [disk.state, alone, only]) {
        const there = new SimulatedDisk(state).bytesOf(newest)
        for (const offset of [start, start + 5, start + WalRecord.headSize, end - 1]) {
          yield* isRefused(directory, replaced(state, newest, flipped(there, offset)), newest, start)
        }
      }
      for (const size of [start, start + 1, start + 100, end - 1]) {
        for (const state of [alone, only]) {
          yield* isRefused(directory, replaced(state, newest, bytes.subarray(0, size)), newest, start)
        }
      }
    }))

  it.effect("is refused if a file is missing, in the middle or at the beginning", () =>
    Effect.gen(function*() {
      const { directory, disk, logs, oldest, second } = yield* filled
      for (const [place, name] of logs.slice(1, -1).entries()) {
        yield* isRefused(directory, removed(disk.state, name), logs[place + 2] ?? "", 0, /a file is missing/)
      }
      yield* isRefused(directory, removed(disk.state, oldest), second, 0, /entries 51 to \d+ are in no file/)
    }))

  it.effect("is refused if a later file begins without a checkpoint", () =>
    Effect.gen(function*() {
      const { disk, second } = yield* diskAfter({ entries: entries(1, 1, 1) }, {})
      const header = disk.bytesOf(second).subarray(0, headerSize)
      const record = WalRecord.encode(SegmentHeader.seedOf(header), 2, 0, write({}), { term: 0, last: 1, lastTerm: 1 })
      const bytes = Buffer.concat([header, ...record.pieces])

      yield* isRefused("data", replaced(disk.state, second, bytes), second, headerSize, /begin with a checkpoint/)
    }))

  it.effect("is refused if a file of another disk of the same node is among them", () =>
    Effect.gen(function*() {
      const { directory, disk, second } = yield* filled
      const there = SegmentHeader.encode({ ...identity, incarnation: 8 }) ?? assert.fail()
      const seed = SegmentHeader.seedOf(there)
      const foreign = Buffer.concat([
        there,
        ...WalRecord.encode(seed, Number(second.slice(0, 16)), 0, write({}), { term: 9, last: 0, lastTerm: 0 }).pieces
      ])

      yield* isRefused(directory, replaced(disk.state, second, foreign), second, 0, /incarnation 8/)
    }))
})

/** The first files of a log, each with one write. Two such disks are copies of one disk that went on separately. */
const diskAfter = Effect.fnUntraced(function*(...writes: ReadonlyArray<Partial<StorageWrite>>) {
  const disk = new SimulatedDisk()
  yield* live(
    lifeOn("data", disk),
    (storage) => Effect.forEach(writes, (each) => storage.write([write(each)]))
  )
  const [, second = "", third = ""] = disk.names
  return { disk, second, third }
})

describe("a file from another copy of the same disk", () => {
  it.effect("is refused if its checkpoint contradicts the records before it in any part", () =>
    Effect.gen(function*() {
      const emptyAt = (index: number) => ({ ...boundaryAt(index, 2), size: 0, checksum: 0 })
      const first = {
        hardState: { term: 3, votedFor: "n1" },
        entries: entries(1, 2, 4),
        snapshot: emptyAt(3),
        boundary: boundaryAt(1, 2)
      }
      const { disk, second } = yield* diskAfter(first, {})
      const others: ReadonlyArray<Partial<StorageWrite>> = [
        { hardState: { term: 4, votedFor: "n1" } },
        { hardState: { term: 3, votedFor: "n2" } },
        { entries: entries(1, 2, 5) },
        { entries: Entries.concat([entries(1, 2, 3), entries(4, 3, 1)]) },
        { snapshot: emptyAt(2) },
        { boundary: boundaryAt(2, 2) }
      ]
      for (const other of others) {
        const copy = yield* diskAfter({ ...first, ...other }, {})
        const mixed = replaced(disk.state, second, copy.disk.bytesOf(second))
        yield* isRefused("data", mixed, second, headerSize, /its checkpoint contradicts what stands before it/)
      }
    }))

  it.effect("does not tell how much is lost if it is older than what is left", () =>
    Effect.gen(function*() {
      const history = (term: number) =>
        diskAfter({ hardState: { term, votedFor: "n1" } }, { entries: entries(1, 1, 1) }, {})
      const [{ disk, second, third }, old] = [yield* history(5), yield* history(1)]
      const bytes = disk.bytesOf(second)
      const place = placesIn(bytes)[1] ?? 0

      const mixed = replaced(replaced(disk.state, second, flipped(bytes, place)), third, old.disk.bytesOf(third))

      yield* isRefused("data", mixed, second, place, /the log continues in another file/)
    }))
})

describe("damage to one file of a directory", () => {
  it.effect("is refused before the torn end of the log is cut off or any file is removed", () =>
    Effect.gen(function*() {
      const { directory, disk, newest, oldest, second, snapshot } = yield* filled
      const bytes = disk.bytesOf(newest)
      const torn = replaced(disk.state, newest, bytes.subarray(0, bytes.length - 1))
      const crowded = new SimulatedDisk(torn)
      yield* Effect.scoped(Effect.gen(function*() {
        const { open } = yield* Disk
        for (const name of ["taken.draft", "received.draft", `${newest}.draft`]) yield* open(name, "empty")
      })).pipe(Effect.provide(crowded.layer))
      const { state } = crowded
      // Without the damage the same directory is opened and cleaned up.
      const sound = new SimulatedDisk(state)
      yield* live(lifeOn(directory, sound), () => Effect.void)
      assert.deepStrictEqual(sound.names, disk.names)
      assert.isBelow(sound.bytesOf(newest).length, bytes.length)

      yield* isRefused(directory, removed(state, snapshot), snapshot, 0)
      yield* isRefused(directory, replaced(state, snapshot, flipped(disk.bytesOf(snapshot), 20)), snapshot, 0)
      yield* isRefused(directory, removed(state, oldest), second, 0)
      yield* isRefused(directory, replaced(state, oldest, flipped(disk.bytesOf(oldest), 0)), oldest, 0)
    }))

  it.effect("is found if there is a snapshot without a log, and no new log is begun", () =>
    Effect.gen(function*() {
      const { directory, disk, logs, snapshot } = yield* filled
      yield* isRefused(directory, logs.reduce(removed, disk.state), snapshot, 0, /no log/)
    }))
})

describe("a snapshot that the log refers to", () => {
  it.effect("is refused if it is missing, another one, misplaced, or without its header or its end", () =>
    Effect.gen(function*() {
      const { directory, disk, snapshot: name } = yield* filled
      const bytes = disk.bytesOf(name)
      yield* isRefused(directory, removed(disk.state, name), name, 0, /missing/)
      for (let offset = 0; offset < 40; offset++) {
        yield* isRefused(directory, replaced(disk.state, name, flipped(bytes, offset)), name, 0)
      }
      for (const size of [0, 100, 4096, bytes.length - 1]) {
        const offset = size < 4096 ? 0 : size
        yield* isRefused(directory, replaced(disk.state, name, bytes.subarray(0, size)), name, offset)
      }
      const longer = Buffer.concat([bytes, Buffer.alloc(1)])
      yield* isRefused(directory, replaced(disk.state, name, longer), name, bytes.length)
    }))

  it.effect("is refused if it belongs to another node", () =>
    Effect.gen(function*() {
      const { directory, disk, snapshot: name } = yield* filled
      const others: Identity = { ...identity, node: "n2" }
      const elsewhere = new SimulatedDisk()
      yield* live(
        lifeOn(directory, elsewhere),
        (storage) => Effect.forEach(steps.slice(0, 17), (step) => perform(storage, step)),
        others
      )

      yield* isRefused(directory, replaced(disk.state, name, elsewhere.bytesOf(name)), name, 0)
    }))

  it.effect("is refused block by block when it is read, only where it is damaged", () =>
    Effect.gen(function*() {
      const { directory, disk, snapshot: name } = yield* filled
      const expected = all.find(({ recovered }) => recovered.snapshot?.index === 50) ?? assert.fail()
      const snapshot = expected.recovered.snapshot ?? assert.fail()
      const second = 4096 + 65_540
      const misplaced = Buffer.from(disk.bytesOf(name))
      misplaced.copyWithin(second, 4096, 4096 + 14_468)
      for (const bytes of [flipped(disk.bytesOf(name), second), misplaced]) {
        yield* live(
          lifeOn(directory, new SimulatedDisk(replaced(disk.state, name, bytes))),
          (storage) =>
            Effect.gen(function*() {
              assert.strictEqual((yield* storage.readSnapshot(snapshot, 0, 65_536)).length, 65_536)
              for (const [offset, length] of [[65_535, 2], [65_536, 1], [0, 80_000]] as const) {
                const found = yield* reason(storage.readSnapshot(snapshot, offset, length))
                if (found._tag !== "Corrupt") return assert.fail(found.message)
                assert.deepStrictEqual([basename(found.path), found.offset], [name, second])
              }
            })
        )
      }
    }))
})

it.effect("the files of a log are read in their order, however the system lists them", () =>
  Effect.gen(function*() {
    const directory = yield* temporaryDirectory
    const disk = diskWith(({ list }) => ({
      list: (path) => Effect.map(list(path), (names) => [...names].sort().reverse())
    }))
    const life = { directory, disk, segmentBytes: 4096 }
    yield* live(
      life,
      (storage) => Effect.forEach([1, 2, 3], (index) => storage.write([write({ entries: entries(index, 1, 1) })]))
    )

    assert.strictEqual((yield* open(life)).log.last, 3)
  }))

describe("entries in two files", () => {
  it.effect("are read from both, even if the records in one begin where those in the other end", () =>
    Effect.gen(function*() {
      const after = (first: string) =>
        Effect.gen(function*() {
          const { disk, second } = yield* diskAfter(
            { entries: commands(1, 1, first) },
            { entries: commands(2, 1, "b") }
          )
          const [oldest = ""] = disk.names
          const [, begin = 0] = placesIn(disk.bytesOf(second))
          return { disk, missing: begin - disk.bytesOf(oldest).length }
        })
      const { missing } = yield* after("")
      const first = "a".repeat(missing)
      const { disk, missing: none } = yield* after(first)
      assert.strictEqual(none, 0)

      const found = yield* live(lifeOn("data", disk), (storage) => storage.read(1, 2, 1000))

      for (const index of [1, 2]) assert.strictEqual(textOf(found, index), textOf(commands(1, 1, first, "b"), index))
    }))
})

describe("a checkpoint", () => {
  it.effect("may be larger than the limit for writes", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const disk = new SimulatedDisk()
      const life = { ...lifeOn(directory, disk), maxRecordBytes: 4096 }
      yield* live(life, (storage) =>
        Effect.forEach(
          Array.from({ length: 500 }, (_, place) => place + 1),
          (index) => storage.write([write({ entries: entries(index, index, 1, 1) })])
        ))

      const found = yield* live(life, (storage) => Effect.succeed(storage.found))

      assert.strictEqual(found.log.runs.length, 500)
    }))

  it.effect("is enough if the snapshot covers all entries", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const disk = new SimulatedDisk()
      const bytes = stateOf(100, 1)
      const snapshot = snapshotOf(3, 1, bytes)
      yield* live(lifeOn(directory, disk), (storage) =>
        Effect.gen(function*() {
          yield* storage.write([write({ hardState: { term: 1, votedFor: "n1" }, entries: entries(1, 1, 3) })])
          yield* perform(storage, { _tag: "Take", index: 3, bytes })
          yield* storage.write([write({ snapshot, boundary: boundaryAt(3, 1) })])
        }))

      const found = yield* live(lifeOn(directory, disk), (storage) =>
        Effect.as(
          isAllThere(storage, { recovered: storage.found, payloads: new Map(), snapshot: bytes }),
          storage.found
        ))

      assert.strictEqual(disk.names.filter((name) => name.endsWith(".wal")).length, 1)
      assert.deepStrictEqual(
        [found.hardState.votedFor, found.log.boundary, found.log.last, found.snapshot],
        ["n1", boundaryAt(3, 1), 3, snapshot]
      )
    }))
})
