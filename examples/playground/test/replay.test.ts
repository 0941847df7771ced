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

    assert.match(Replay.progress(replay), /^Journal of n1: step 1 of 5, 0.000 s after the first\.$/)
    assert.deepStrictEqual(
      scene.nodes.map((node) => [node.id, node._tag === "Up" ? node.state.role._tag : undefined]),
      [
        ["n1", "Leader"],
        ["n2", undefined],
        ["n3", undefined]
      ]
    )
    assert.deepStrictEqual(scene.flights.map(({ message, to }) => `${message.from} ${message._tag} ${to}`), [
      "n2 VoteReply n1",
      "n1 AppendEntries n2",
      "n1 AppendEntries n3"
    ])
    assert.strictEqual(
      Replay.caption(last),
      "n1 received the VoteReply from n2: n1 became the leader of term 1, appended entry 1 and " +
        "sent entries to n2 and n3."
    )
    assert.include(Replay.progress(last), "End of the journal.")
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
      Replay.progress(Replay.goTo(open(`${journal()}\n{"inp`), 99)),
      "The replay stops here: line 6 is incomplete"
    )
  })
})
