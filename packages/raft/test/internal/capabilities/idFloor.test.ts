import { assert, it } from "@effect/vitest"
import { Schema } from "effect"
import { Outbox } from "effect-raft"
import * as IdFloor from "../../../src/internal/capabilities/idFloor.ts"
import { SessionTable } from "../../../src/internal/commands/sessions/sessionTable.ts"
import { LeaderEntries } from "../../../src/internal/commands/time/leaderEntries.ts"
import { using } from "../../../src/internal/primitives/handlerInputs.ts"

const empty = Outbox.empty(Outbox.schema(Schema.String))
const cluster = { origin: 2, term: 1 }
const nextId = (agreed: ReadonlyArray<string>) =>
  using({ idFloor: IdFloor.floorIn(agreed) }, () => Outbox.add(empty, "item").lastId)

it("IDs count from the time in microseconds in a restored cluster, even if it repeats a term", () => {
  const original = IdFloor.record(["other"], { origin: 25, term: 1 }, 0)
  const restored = IdFloor.record(original, cluster, 3000)
  assert.deepStrictEqual([nextId(original), nextId(restored), Outbox.add(empty, "item").lastId], [1, 3_000_001, 1])
  assert.deepStrictEqual([IdFloor.isRecorded(original, cluster), IdFloor.isRecorded(restored, cluster)], [false, true])
  // Logs store this form.
  assert.deepStrictEqual(restored, ["other", "effect-raft/ids 2@1 3000000"])
})

it("the record of another term, or of an epoch with the same number, does not count", () => {
  assert.isFalse(IdFloor.isRecorded(["effect-raft/ids 2@12 5", "effect-raft/ids 2/1 5"], cluster))
})

it("a wrong clock neither lowers the floor nor makes an ID unsafe", () => {
  const after = (date: number) => IdFloor.record(["effect-raft/ids 2/0 3000000"], { ...cluster, origin: 3 }, date)
  assert.isAbove(nextId(after(0)), 3_000_000)
  const highest = after(2 ** 47)
  for (const agreed of [highest, IdFloor.record(highest, cluster, 0)]) {
    assert.isTrue(Number.isSafeInteger(nextId(agreed)))
  }
})

it("after a clock that was a year ahead, two terms that start from one copy of the log get distant floors", () => {
  const today = Date.UTC(2027, 0)
  const copy = IdFloor.record([], cluster, Date.UTC(2028, 0))
  const [lost, restored] = [1000, 9000].map((delay) =>
    nextId(IdFloor.record(copy, { ...cluster, term: 2 }, today + delay))
  )
  assert.isAbove(Math.min(lost!, restored!) - nextId(copy), 1e9)
  assert.isAbove(Math.abs(restored! - lost!), 1e6)
})

it("a leader logs a missing floor at once in each term, and with the agreed date in a date entry", () => {
  let term = 1
  const entries = new LeaderEntries({
    sessionTable: new SessionTable(),
    common: () => [],
    idRecord: () => ({ ...cluster, term, isFirstTerm: term === 0, date: 5 }),
    limits: { electionTimeout: 1000, heartbeatInterval: 100 }
  })
  const floors = (date?: number) => entries.next(0, undefined, date).map(({ agreed = [] }) => IdFloor.floorIn(agreed))
  assert.deepStrictEqual([floors(), floors(), floors(7)], [[5000], [], [7000]])
  term++
  assert.deepStrictEqual(floors(), [5000])
  term = 0
  assert.deepStrictEqual([floors(), floors(7)], [[0], [0]])
})
