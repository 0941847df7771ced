import { assert, it } from "@effect/vitest"
import { Schema } from "effect"
import { Outbox } from "effect-raft"
import * as IdFloor from "../../../src/internal/capabilities/idFloor.ts"
import { SessionTable } from "../../../src/internal/commands/sessions/sessionTable.ts"
import { LeaderEntries } from "../../../src/internal/commands/time/leaderEntries.ts"

const empty = Outbox.empty(Outbox.schema(Schema.String))
const cluster = { origin: 2, term: 1 }
const nextId = (agreed: ReadonlyArray<string>) =>
  IdFloor.using(IdFloor.floorIn(agreed), () => Outbox.add(empty, "item").lastId)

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
  assert.strictEqual(nextId(after(0)), 3_000_001)
  assert.isTrue(Number.isSafeInteger(nextId(after(2 ** 47))))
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
