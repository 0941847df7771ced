import { assert, describe, it } from "@effect/vitest"
import * as Replay from "../src/Replay.ts"
import { journal } from "./journal.ts"

const open = (text: string): Replay.Replay => {
  const replay = Replay.open(text)
  return typeof replay === "string" ? assert.fail(replay) : replay
}

describe("a real node's journal", () => {
  it("is shown step by step, with each step's messages and the known peers", () => {
    const replay = open(journal())
    const last = Replay.goTo(replay, 99)
    const scene = Replay.sceneOf(last)

    assert.match(Replay.caption(replay), /^Journal of n1: step 1 of 5, 0.000 s after the first\.$/)
    assert.deepStrictEqual(scene.nodes.map(({ id, state }) => [id, state?.role._tag]), [
      ["n1", "Leader"],
      ["n2", undefined],
      ["n3", undefined]
    ])
    assert.deepStrictEqual(scene.flights.map(({ message, to }) => `${message.from} ${message._tag} ${to}`), [
      "n2 VoteReply n1",
      "n1 AppendEntries n2",
      "n1 AppendEntries n3"
    ])
    assert.include(Replay.transcript(last).join("\n"), "⇨ n1@1 leader")
  })

  it("can be searched for changes", () => {
    const replay = open(journal())
    const roles: Array<string> = []
    for (let at = Replay.nextChange(replay); roles.length < 3; at = Replay.nextChange(at)) {
      roles.push(Replay.turnOf(at).after.role._tag)
    }
    assert.deepStrictEqual(roles, ["PreCandidate", "Candidate", "Leader"])
  })

  it("reports why it cannot be replayed, or where the replay stops", () => {
    assert.strictEqual(Replay.open("# a script"), "line 1 is incomplete or not a journal line")
    assert.strictEqual(Replay.open(""), "no line contains a state to start from")
    assert.include(
      Replay.caption(Replay.goTo(open(`${journal()}\n{"inp`), 99)),
      "The replay stops here: line 6 is incomplete"
    )
  })
})
