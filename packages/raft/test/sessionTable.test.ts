import { assert, describe, it } from "@effect/vitest"
import * as Entries from "effect-raft/Entries"
import * as StateMachine from "effect-raft/StateMachine"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Stream from "effect/Stream"
import { type EntryMetadata, rowOf } from "../src/internal/commands/entryFormat.ts"
import { read } from "../src/internal/commands/sessions/deduplicate.ts"
import { maxSessions, SessionTable } from "../src/internal/commands/sessions/sessionTable.ts"
import * as SessionTableSnapshot from "../src/internal/commands/sessions/sessionTableSnapshot.ts"
import { Chance } from "./Chance.ts"

const keyOf = (number: number): Uint8Array => {
  const key = new Uint8Array(8)
  new DataView(key.buffer).setUint32(0, number)
  return key
}

const command = (session: number, number: number): EntryMetadata => ({ numbered: { session, number }, command: keyOf(number) })

const withdrawal = (session: number, number: number): EntryMetadata => ({ numbered: { session, number }, isCancelled: true })

const opened = (...sessions: ReadonlyArray<number>): SessionTable => {
  const ledger = new SessionTable()
  for (const session of sessions) ledger.admit(session, { key: keyOf(session) })
  return ledger
}

describe("a numbered command", () => {
  it("counts once, and only in its turn", () => {
    const ledger = opened(1)
    const counts = [2, 1, 1, 2, 2, 4, 3, 4].map((number, place) => ledger.admit(place + 2, command(1, number)))
    assert.deepStrictEqual(counts, [false, true, false, true, false, false, true, true])
  })

  it("does not count after it was withdrawn, nor if its session is unknown", () => {
    const ledger = opened(1)
    assert.isFalse(ledger.admit(2, withdrawal(1, 3)))
    assert.isFalse(ledger.admit(3, command(1, 2)))
    assert.isFalse(ledger.admit(4, command(7, 1)))
    assert.isTrue(ledger.admit(5, command(1, 4)))
    assert.isFalse(ledger.admit(6, withdrawal(1, 2)), "an old withdrawal changes nothing")
    assert.isTrue(ledger.admit(7, command(1, 5)))
  })
})

describe("a ledger", () => {
  it("forgets the session that was used least recently, and no other", () => {
    const ledger = new SessionTable()
    // The log has the entry that opens the first session twice.
    for (let index = 1; index <= maxSessions; index++) ledger.admit(index, { key: keyOf(index === 3 ? 1 : index) })
    ledger.admit(maxSessions + 1, command(1, 1))
    ledger.admit(maxSessions + 2, command(2, 9)) // Out of turn, but a use.
    for (let extra = 3; extra <= 5; extra++) ledger.admit(maxSessions + extra, { key: keyOf(maxSessions + extra) })

    assert.deepStrictEqual([1, 2, 3, 4, 5, 6].filter((session) => ledger.find(session) === undefined), [3, 4, 5])
    assert.deepStrictEqual(["0000000100000000", "0000000400000000"].map((key) => ledger.idOf(key)), [1, undefined])
  })

  it("forgets the same ones as a ledger that was restored in between", () => {
    const chance = new Chance(1)
    const one = new SessionTable()
    let other = new SessionTable()
    for (let index = 1; index <= 2 * maxSessions; index++) {
      const marks = chance.between(0, 3) === 0 ? command(chance.between(1, index), 1) : { key: keyOf(index) }
      assert.strictEqual(one.admit(index, marks), other.admit(index, marks))
      if (index % 9973 !== 0) continue
      const restored = new SessionTable()
      restored.restore(other.save())
      other = restored
    }
    const sorted = (ledger: SessionTable) => [...ledger.save().sessions].sort(([left], [right]) => left - right)
    assert.strictEqual(one.save().sessions.length, maxSessions)
    assert.deepStrictEqual(sorted(one), sorted(other))
  })

  it("keeps the latest time, and the first session of a key, also in a snapshot", () => {
    const ledger = new SessionTable()
    for (const [place, time] of [5, 9, 3].entries()) ledger.admit(place + 1, { time })
    ledger.admit(4, { key: keyOf(1) })
    ledger.admit(5, { key: keyOf(1) })
    const restored = new SessionTable()
    restored.restore(ledger.save())
    for (const each of [ledger, restored]) {
      assert.strictEqual(each.now, 9)
      assert.strictEqual(each.idOf("0000000100000000"), 4)
    }
  })
})

describe("the commands of entries", () => {
  const entries = Entries.concat([
    Entries.noop(1, 1),
    Entries.commands(2, 1, [keyOf(2)]),
    ...[{ time: 10, command: keyOf(3) }, { key: keyOf(4) }, command(4, 1), command(4, 1), { time: 20 }].map(
      (marks: EntryMetadata, place): Entries.Entries => {
        const bytes = rowOf(marks).bytes
        return { first: 3 + place, runs: [{ start: 3 + place, term: 2 }], bytes, ends: [bytes.length] }
      }
    ),
    Entries.commands(8, 3, [keyOf(8)])
  ])

  it("are those that count, with their times", () => {
    const { commands, last } = read(entries, new SessionTable(), false)
    assert.strictEqual(last, 8)
    assert.deepStrictEqual(
      commands.toArray().map(({ now, position: { index, term } }) => [index, term, now]),
      [[2, 1, 0], [3, 2, 10], [5, 2, 10], [8, 3, 20]]
    )
  })

  it("come one time after the other, if the state machine wants to hear of each", () => {
    const ledger = new SessionTable()
    const lasts: Array<number> = []
    for (let first = 1; first <= 8;) {
      const piece = read(Entries.slice(entries, first, 8), ledger, true)
      lasts.push(piece.last)
      first = piece.last + 1
    }
    assert.deepStrictEqual(lasts, [2, 6, 8])
  })

  it("are unreadable if a later version has written them, or if their marks are damaged", () => {
    const readWith = (place: number, byte: number) => () =>
      read({ ...entries, bytes: entries.bytes.with(place, byte) }, new SessionTable(), false)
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

  /** Restores, in pieces of a size, what was saved. */
  const moved = (state: Array<number>, ledger: SessionTable, size: number) =>
    Effect.gen(function*() {
      const taken = yield* SessionTableSnapshot.take(machineOf(state), ledger)
      const pieces = yield* Stream.runCollect(taken.state)
      const bytes = [taken.head, ...pieces].flatMap((piece) => [...piece])
      const cut = Array.from(
        { length: Math.ceil(bytes.length / size) },
        (_, place) => Uint8Array.from(bytes.slice(place * size, (place + 1) * size))
      )
      const restored: Array<number> = [99]
      const other = opened(77)
      yield* SessionTableSnapshot.restore(machineOf(restored), other, Stream.fromIterable(cut))
      return { restored, ledger: other.save(), bytes }
    })

  it.effect("holds the ledger before the state, wherever it is cut", () =>
    Effect.gen(function*() {
      const ledger = opened(3, 5)
      ledger.admit(6, { time: 1234, agreed: ["app/A", "ü"] })
      const { bytes } = yield* moved([1, 2, 3], ledger, 1000)
      for (const state of [[], [1, 2, 3], [0xf5, 0x72], bytes]) {
        for (const size of [1, 7, 19, 1000]) {
          const after = yield* moved(state, ledger, size)
          assert.deepStrictEqual(after.restored, state)
          assert.deepStrictEqual(after.ledger, ledger.save())
        }
      }
    }))

  it.effect("holds the time, and what all members can do, also without any session", () =>
    Effect.gen(function*() {
      for (const marks of [{ time: 1234 }, { agreed: ["app/A"] }]) {
        const ledger = new SessionTable()
        ledger.admit(1, marks)
        assert.deepStrictEqual((yield* moved([1], ledger, 1000)).ledger, ledger.save())
      }
    }))

  it.effect("is not taken while the ledger is ahead of the state, and is again after one was restored", () =>
    Effect.gen(function*() {
      const ledger = opened(3)
      ledger.isAhead = true
      const machine = machineOf([1])
      assert.isTrue(Exit.isFailure(yield* Effect.exit(SessionTableSnapshot.take(machine, ledger))))
      yield* SessionTableSnapshot.restore(machine, ledger, Stream.succeed(Uint8Array.of(2)))
      assert.isTrue(Exit.isSuccess(yield* Effect.exit(SessionTableSnapshot.take(machine, ledger))))
    }))

  it.effect("is refused if a later release has written its ledger", () =>
    Effect.gen(function*() {
      const { head } = yield* SessionTableSnapshot.take(machineOf([]), opened(3))
      const later = Uint8Array.from(Buffer.from(Buffer.from(head).toString("latin1").replace(":1,", ":2,"), "latin1"))
      const exit = yield* Effect.exit(
        SessionTableSnapshot.restore(machineOf([]), new SessionTable(), Stream.succeed(later))
      )
      assert.isTrue(Exit.isFailure(exit) && Cause.squash(exit.cause) instanceof StateMachine.SnapshotUnsupported)
    }))

  it.effect("is only the state as long as the log has no marks", () =>
    Effect.gen(function*() {
      for (const state of [[], [0xf5], [0xf5, 0x72, 0x61], [1, 2, 3]]) {
        for (const size of [1, 2, 1000]) {
          const after = yield* moved(state, new SessionTable(), size)
          assert.deepStrictEqual([after.restored, after.bytes], [state, state])
          assert.deepStrictEqual(after.ledger, new SessionTable().save())
        }
      }
    }))
})
