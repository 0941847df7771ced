import { assert, describe, it } from "@effect/vitest"
import * as Story from "../src/Story.ts"
import * as Summary from "../src/Summary.ts"

/** The summary of n1 after these commands. */
const summaryAfter = (...commands: ReadonlyArray<string>): Summary.Summary => {
  const { nodes: [first], now } = Story.sceneOf(commands.reduce(Story.act, Story.bootstrap(3)).cluster)
  return Summary.of(first ?? assert.fail("there is no node"), now)
}

describe("a node's summary", () => {
  it("says that a crashed leader is down, and omits the entry that its disk had not written", () => {
    const summary = summaryAfter("timeout n1", "settle", "propose n1", "disk n1 slow", "propose n1", "crash n1")

    assert.match(summary.overview, /^n1 is down/)
    assert.strictEqual(summary.reasons[0], "Its disk keeps term 1, its vote for n1 and entries 1 to 2.")
    assert.notInclude(JSON.stringify(summary), "leader")
  })

  it("counts a candidate's own vote once it is durable", () => {
    const election = ["disk n1 slow", "timeout n1", "deliver once", "deliver once"]

    assert.include(summaryAfter(...election).reasons, "votes so far: none")
    assert.include(summaryAfter(...election, "persist n1").reasons, "votes so far: n1")
  })
})
