import { assert, describe, it } from "@effect/vitest"
import * as Entries from "effect-raft/Entries"
import * as StateMachine from "effect-raft/StateMachine"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Stream from "effect/Stream"
import { SeededRandom } from "../../../../../../test/fixtures/SeededRandom.ts"
import { type EntryMetadata, rowOf } from "../../../../src/internal/commands/entryFormat.ts"
import { read } from "../../../../src/internal/commands/sessions/deduplicate.ts"
import { maxSessions, SessionTable } from "../../../../src/internal/commands/sessions/sessionTable.ts"
import * as SessionTableSnapshot from "../../../../src/internal/commands/sessions/sessionTableSnapshot.ts"

const keyOf = (number: number): Uint8Array => {
  const key = new Uint8Array(8)
  new DataView(key.buffer).setUint32(0, number)
  return key
}

const command = (session: number, number: number): EntryMetadata => ({
  numbered: { session, number },
  command: keyOf(number)
})

const cancellation = (session: number, number: number): EntryMetadata => ({
  numbered: { session, number },
  isCancelled: true
})

const opened = (...sessions: ReadonlyArray<number>): SessionTable => {
  const table = new SessionTable()
  for (const session of sessions) table.admit(session, { key: keyOf(session) })
  return table
}

describe("a command with a sequence number", () => {
  it("is applied once, and only in sequence", () => {
    const table = opened(1)
    const admitted = [2, 1, 1, 2, 2, 4, 3, 4].map((number, i) => table.admit(i + 2, command(1, number)))
    assert.deepStrictEqual(admitted, [false, true, false, true, false, false, true, true])
  })

  it("is not applied after it was cancelled, or if its session is unknown", () => {
    const table = opened(1)
    assert.isFalse(table.admit(2, cancellation(1, 3)))
    assert.isFalse(table.admit(3, command(1, 2)))
    assert.isFalse(table.admit(4, command(7, 1)))
    assert.isTrue(table.admit(5, command(1, 4)))
    assert.isFalse(table.admit(6, cancellation(1, 2)), "a stale cancellation changes nothing")
    assert.isTrue(table.admit(7, command(1, 5)))
  })
})

describe("a session table", () => {
  it("evicts only the least recently used session", () => {
    const table = new SessionTable()
    // The entry that opens the first session is in the log twice.
    for (let index = 1; index <= maxSessions; index++) table.admit(index, { key: keyOf(index === 3 ? 1 : index) })
    table.admit(maxSessions + 1, command(1, 1))
    table.admit(maxSessions + 2, command(2, 9)) // Out of sequence, but it counts as a use.
    for (let extra = 3; extra <= 5; extra++) table.admit(maxSessions + extra, { key: keyOf(maxSessions + extra) })

    assert.deepStrictEqual([1, 2, 3, 4, 5, 6].filter((session) => table.find(session) === undefined), [3, 4, 5])
    assert.strictEqual(table.evictions, 3)
    assert.deepStrictEqual(["0000000100000000", "0000000400000000"].map((key) => table.idOf(key)), [1, undefined])
  })

  it("evicts the same sessions as a table that was restored in between", () => {
    const random = new SeededRandom(1)
    const one = new SessionTable()
    let other = new SessionTable()
    for (let index = 1; index <= 2 * maxSessions; index++) {
      const metadata = random.between(0, 3) === 0 ? command(random.between(1, index), 1) : { key: keyOf(index) }
      assert.strictEqual(one.admit(index, metadata), other.admit(index, metadata))
      if (index % 9973 !== 0) continue
      const restored = new SessionTable()
      restored.restore(other.save())
      other = restored
    }
    const sorted = (table: SessionTable) => [...table.save().sessions].sort(([left], [right]) => left - right)
    assert.strictEqual(one.save().sessions.length, maxSessions)
    assert.deepStrictEqual(sorted(one), sorted(other))
  })

  it("keeps the latest time and the first session of each key, including across a snapshot", () => {
    const table = new SessionTable()
    for (const [i, time] of [5, 9, 3].entries()) table.admit(i + 1, { time })
    table.admit(4, { key: keyOf(1) })
    table.admit(5, { key: keyOf(1) })
    const restored = new SessionTable()
    restored.restore(table.save())
    for (const each of [table, restored]) {
      assert.strictEqual(each.now, 9)
      assert.strictEqual(each.idOf("0000000100000000"), 4)
    }
  })
})

describe("the commands read from entries", () => {
  const entries = Entries.concat([
    Entries.noop(1, 1),
    Entries.commands(2, 1, [keyOf(2)]),
    ...[{ time: 10, command: keyOf(3) }, { key: keyOf(4) }, command(4, 1), command(4, 1), { time: 20 }].map(
      (metadata: EntryMetadata, i): Entries.Entries => {
        const bytes = rowOf(metadata).bytes
        return { first: 3 + i, runs: [{ start: 3 + i, term: 2 }], bytes, ends: [bytes.length] }
      }
    ),
    Entries.commands(8, 3, [keyOf(8)])
  ])

  it("are deduplicated and carry their times", () => {
    const { commands, last } = read(entries, new SessionTable(), false)
    assert.strictEqual(last, 8)
    assert.deepStrictEqual(
      commands.toArray().map(({ now, position: { index, term } }) => [index, term, now]),
      [[2, 1, 0], [3, 2, 10], [5, 2, 10], [8, 3, 20]]
    )
  })

  it("are split at each time change if the state machine has timed changes", () => {
    const table = new SessionTable()
    const lasts: Array<number> = []
    for (let first = 1; first <= 8;) {
      const part = read(Entries.slice(entries, first, 8), table, true)
      lasts.push(part.last)
      first = part.last + 1
    }
    assert.deepStrictEqual(lasts, [2, 6, 8])
  })

  it("cannot be read if a newer version wrote them or their metadata is corrupt", () => {
    const readWith = (i: number, byte: number) => () =>
      read({ ...entries, bytes: entries.bytes.with(i, byte) }, new SessionTable(), false)
    assert.throws(readWith(0, 9), "entry 1 was written by a newer version of effect-raft")
    assert.throws(readWith((entries.ends[1] ?? 0) + 1, 0), "the metadata of entry 3 is corrupt")
  })
})

describe("a snapshot", () => {
  const machineOf = (state: Array<number>) =>
    StateMachine.make({
      apply: () => undefined,
      read: () => undefined,
      snapshot: () => Uint8Array.from(state),
      restore: (bytes) => void state.splice(0, state.length, ...bytes)
    })

  /** Takes a snapshot and restores it from chunks of the given size. */
  const roundTrip = (state: Array<number>, table: SessionTable, size: number) =>
    Effect.gen(function*() {
      const taken = yield* SessionTableSnapshot.take(machineOf(state), table)
      const chunks = yield* Stream.runCollect(taken.state)
      const bytes = [taken.head, ...chunks].flatMap((part) => [...part])
      const cut = Array.from(
        { length: Math.ceil(bytes.length / size) },
        (_, i) => Uint8Array.from(bytes.slice(i * size, (i + 1) * size))
      )
      const restored: Array<number> = [99]
      const other = opened(77)
      yield* SessionTableSnapshot.restore(machineOf(restored), other, Stream.fromIterable(cut))
      return { restored, table: other.save(), bytes }
    })

  it.effect("stores the session table before the state, for any chunk size", () =>
    Effect.gen(function*() {
      const table = opened(3, 5)
      table.admit(6, { time: 1234, agreed: ["app/A", "ü"] })
      const { bytes } = yield* roundTrip([1, 2, 3], table, 1000)
      for (const state of [[], [1, 2, 3], [0xf5, 0x72], bytes]) {
        for (const size of [1, 7, 19, 1000]) {
          const after = yield* roundTrip(state, table, size)
          assert.deepStrictEqual(after.restored, state)
          assert.deepStrictEqual(after.table, table.save())
        }
      }
    }))

  it.effect("stores the time and the enabled capabilities, even without sessions", () =>
    Effect.gen(function*() {
      for (const metadata of [{ time: 1234 }, { agreed: ["app/A"] }]) {
        const table = new SessionTable()
        table.admit(1, metadata)
        assert.deepStrictEqual((yield* roundTrip([1], table, 1000)).table, table.save())
      }
    }))

  it.effect("is not taken while the session table is ahead of the state, until a snapshot is restored", () =>
    Effect.gen(function*() {
      const table = opened(3)
      table.isAhead = true
      const machine = machineOf([1])
      assert.isTrue(Exit.isFailure(yield* Effect.exit(SessionTableSnapshot.take(machine, table))))
      yield* SessionTableSnapshot.restore(machine, table, Stream.succeed(Uint8Array.of(2)))
      assert.isTrue(Exit.isSuccess(yield* Effect.exit(SessionTableSnapshot.take(machine, table))))
    }))

  it.effect("is rejected if a newer version wrote its session table", () =>
    Effect.gen(function*() {
      const { head } = yield* SessionTableSnapshot.take(machineOf([]), opened(3))
      const later = Uint8Array.from(Buffer.from(Buffer.from(head).toString("latin1").replace(":1,", ":3,"), "latin1"))
      const exit = yield* Effect.exit(
        SessionTableSnapshot.restore(machineOf([]), new SessionTable(), Stream.succeed(later))
      )
      assert.isTrue(Exit.isFailure(exit) && Cause.squash(exit.cause) instanceof StateMachine.SnapshotUnsupported)
    }))

  it.effect("contains only the state while the log has no entry metadata", () =>
    Effect.gen(function*() {
      for (const state of [[], [0xf5], [0xf5, 0x72, 0x61], [1, 2, 3]]) {
        for (const size of [1, 2, 1000]) {
          const after = yield* roundTrip(state, new SessionTable(), size)
          assert.deepStrictEqual([after.restored, after.bytes], [state, state])
          assert.deepStrictEqual(after.table, new SessionTable().save())
        }
      }
    }))
})
