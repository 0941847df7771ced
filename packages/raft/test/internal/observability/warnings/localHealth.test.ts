/** Tests the warnings that a node reports about its own health. */
import { assert, describe, it } from "@effect/vitest"
import type { State } from "effect-raft/engine"
import * as DiskLoss from "../../../../src/internal/alarms/diskAlarms.ts"
import * as Status from "../../../../src/internal/observability/status/status.ts"
import { LocalHealth } from "../../../../src/internal/observability/warnings/localHealth.ts"
import { Corrupt } from "../../../../src/Storage.ts"
import { log, node } from "../../../fixtures/Nodes.ts"

const voter = node()
const { electionTimeout } = voter.settings

/** Feeds the states to `LocalHealth` in order, and returns the warnings for each state. */
const warningsOf = (...states: ReadonlyArray<Partial<State.State>>) => {
  const health = new LocalHealth()
  return states.map((state, i) =>
    (health.changes({ ...voter, ...states[i - 1] }, { ...voter, ...state }) ?? [])
      .map(({ isResolved, message }) => `${isResolved ? "resolved" : "raised"}: ${message}`).join()
  )
}

describe("a node reports", () => {
  it("when its disk stalls and when it recovers", () => {
    const known = { leader: "n2" }
    assert.deepStrictEqual(warningsOf(known, { ...known, isStalled: true }, { ...known, isStalled: true }, known), [
      "",
      "raised: the disk of n1 does not respond",
      "",
      "resolved: the disk of n1 responds again"
    ])
  })

  it("a long period without a leader once, with the reason, and then the new leader", () => {
    const late = 10 * electionTimeout
    const [, , early, warning = "", again, resolved, next, short] = warningsOf(
      { leader: "n2" },
      { now: 5 },
      { now: late + 4 },
      { now: late + 5 },
      { now: 2 * late + 5 },
      { now: 2 * late + 6, leader: "n3" },
      { now: 2 * late + 7 },
      { now: 3 * late, leader: "n2" }
    )
    assert.match(warning, new RegExp(`^raised: n1 has had no leader for ${late} ms: \\S+`))
    assert.deepStrictEqual(
      [early, again, resolved, next, short],
      ["", "", "resolved: n1 has a leader again: n3", "", ""]
    )
  })

  it("no missing leader if it is not a voter, because it may be waiting to be added", () => {
    const { log } = node({ voters: ["n2", "n3"] })
    assert.deepStrictEqual(warningsOf({ log }, { log, now: 99 * electionTimeout }), ["", ""])
  })

  it("the entries that its disk had lost at startup", () => {
    const found = new Corrupt({ path: "data", offset: 7, detail: "a checksum is wrong" })
    const lost = (last: number) => {
      const loaded = { hardState: { term: 1, votedFor: undefined }, log: log([1, 1, 1]), incarnation: 1 }
      return DiskLoss.corruptionMessage("n1", { ...loaded, damaged: { last, lastTerm: 1, term: 1, found } }) ?? ""
    }
    assert.match(lost(3), /had lost a part of the log that a snapshot covers when n1 started\..*a checksum is wrong/)
    assert.match(lost(4), /had lost entry 4 when/)
    assert.match(lost(6), /had lost entries 4 to 6 when/)
  })

  it("each peer that lost entries or has a different disk, once", () => {
    const [first, second] = [{ id: "n2", incarnation: 5, at: 1 }, { id: "n2", incarnation: 6, at: 2 }]
    const loss = { id: "n3", index: 9, at: 1 }
    const before = { ...voter, strangers: [first], losses: [{ ...loss, id: "n2" }] }
    const alarmsIn = (fields: Partial<State.State>) =>
      Status.newDiskAlarms(before, { ...before, ...fields }).map(({ alarmMessage, id }) => `${id}: ${alarmMessage}`)
    assert.deepStrictEqual(alarmsIn({}), [])
    assert.deepStrictEqual(alarmsIn({ strangers: [{ ...first, at: 9 }] }), [])
    const strangers = [second, { ...first, id: "n4" }]
    assert.deepStrictEqual(alarmsIn({ strangers, losses: [...before.losses, loss] }), [
      "n3: n3 has lost entries up to 9 that it had acknowledged. Check the disk of n3",
      "n2: n2 connected with a different disk than before",
      "n4: n4 connected with a different disk than before"
    ])
  })
})
