/** What a node tells its operators of its own troubles. */
import { assert, describe, it } from "@effect/vitest"
import type { State } from "effect-raft/engine"
import * as DiskLoss from "../src/internal/driver/health/diskAlarms.ts"
import * as Status from "../src/internal/observability/status/status.ts"
import { LocalHealth } from "../src/internal/observability/warnings/localHealth.ts"
import { Corrupt } from "../src/Storage.ts"
import { log, node } from "./Nodes.ts"

const voter = node()
const { electionTimeout } = voter.settings

/** Shows the node in these states, one after another. Returns what it says then. */
const toldOf = (...states: ReadonlyArray<Partial<State.State>>) => {
  const watch = new LocalHealth()
  return states.map((state, place) =>
    (watch.changes({ ...voter, ...states[place - 1] }, { ...voter, ...state }) ?? [])
      .map(({ isResolved: isOver, message: sentence }) => `${isOver ? "over" : "begun"}: ${sentence}`).join()
  )
}

describe("a node says", () => {
  it("when its disk does not respond, and when it does again", () => {
    const known = { leader: "n2" }
    assert.deepStrictEqual(toldOf(known, { ...known, isStalled: true }, { ...known, isStalled: true }, known), [
      "",
      "begun: the disk of n1 does not respond",
      "",
      "over: the disk of n1 responds again"
    ])
  })

  it("once that it has known no leader for a while and why, and who leads after that", () => {
    const late = 10 * electionTimeout
    const [, , early, told = "", again, over, next, short] = toldOf(
      { leader: "n2" },
      { now: 5 },
      { now: late + 4 },
      { now: late + 5 },
      { now: 2 * late + 5 },
      { now: 2 * late + 6, leader: "n3" },
      { now: 2 * late + 7 },
      { now: 3 * late, leader: "n2" }
    )
    assert.match(told, new RegExp(`^begun: n1 has had no leader for ${late} ms: \\S+`))
    assert.deepStrictEqual([early, again, over, next, short], ["", "", "over: n1 has a leader again: n3", "", ""])
  })

  it("nothing of leaders if it does not vote, for it may wait to be added", () => {
    const { log } = node({ voters: ["n2", "n3"] })
    assert.deepStrictEqual(toldOf({ log }, { log, now: 99 * electionTimeout }), ["", ""])
  })

  it("what its disk had lost when it started", () => {
    const found = new Corrupt({ path: "data", offset: 7, detail: "a checksum is wrong" })
    const lost = (last: number) => {
      const loaded = { hardState: { term: 1, votedFor: undefined }, log: log([1, 1, 1]), incarnation: 1 }
      return DiskLoss.corruptionMessage("n1", { ...loaded, damaged: { last, lastTerm: 1, term: 1, found } }) ?? ""
    }
    assert.match(lost(3), /had lost a part of the log that a snapshot covers when n1 started\..*a checksum is wrong/)
    assert.match(lost(4), /had lost entry 4 when/)
    assert.match(lost(6), /had lost entries 4 to 6 when/)
  })

  it("which other nodes have lost entries or have another disk, once for each", () => {
    const [first, second] = [{ id: "n2", incarnation: 5, at: 1 }, { id: "n2", incarnation: 6, at: 2 }]
    const loss = { id: "n3", index: 9, at: 1 }
    const before = { ...voter, strangers: [first], losses: [{ ...loss, id: "n2" }] }
    const alarmsIn = (fields: Partial<State.State>) =>
      Status.alarms(before, { ...before, ...fields }).map(({ fact, id }) => `${id}: ${fact}`)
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
