import { assert, describe, it } from "@effect/vitest"
import * as Lessons from "../src/Lessons.ts"
import * as Story from "../src/Story.ts"
import { stepsOf } from "./steps.ts"

const captionAfter = (...commands: ReadonlyArray<string>): string =>
  commands.reduce(Story.act, Story.bootstrap(3)).caption

describe("a caption", () => {
  it("describes each step of the first election, including the candidate's own vote", () => {
    const steps = stepsOf(Lessons.find("elections/first election")?.script ?? "")

    assert.deepStrictEqual(steps.map(({ caption }) => caption.replace(/\d+ ms/, "N ms")), [
      "n1, n2 and n3 started.",
      "The timer of n1 fired after N ms: n1 started a pre-vote and sent RequestPreVote to n2 and n3.",
      "The network delivered 2 RequestPreVote messages: n2 and n3 each granted a pre-vote to n1.",
      "The network delivered 2 PreVoteReply messages: n1 became a candidate in term 1, voted for itself and " +
      "sent RequestVote to n2 and n3.",
      "The network delivered 2 RequestVote messages: n2 and n3 each moved to term 1 and voted for n1.",
      "The network delivered 2 VoteReply messages: n1 became the leader of term 1, appended entry 1 and " +
      "sent entries to n2 and n3.",
      "The network delivered 8 messages: n1 committed up to entry 1; " +
      "n2 and n3 each followed n1, appended entry 1 and committed up to entry 1.",
      "The transcript listed the state and log of every node."
    ])
  })

  it("names the discarded entry of Figure 8, although that step is too long to describe in full", () => {
    const steps = stepsOf(Lessons.find("replication/figure 8")?.script ?? "")
    assert.include(steps.at(-2)?.caption, "n2 and n3 each followed n5, discarded entry 2 and committed")
  })

  it("puts a snapshot after the commit of its entries", () => {
    const captions = stepsOf(Lessons.find("snapshots/sent in chunks")?.script ?? "").map(({ caption }) => caption)
    assert.include(captions.join("\n"), "n1 committed up to entry 8 and took a snapshot up to entry 8")
  })

  it("says that a message to a crashed node is lost", () => {
    assert.strictEqual(
      captionAfter("timeout n1", "crash n2", "deliver n1→n2"),
      "The network lost the RequestPreVote from n1 to n2, whose receiver is down."
    )
  })

  it("does not report a vote that is not yet on disk as cast", () => {
    assert.match(
      captionAfter("disk n2 slow", "timeout n1", "deliver once", "deliver once", "deliver n1→n2"),
      /n2 moved to term 1 and began to write a vote for n1\.$/
    )
  })

  it("is the same after an undo", () => {
    const story = Story.act(Story.bootstrap(3), "timeout n1")
    assert.strictEqual(Story.undo(Story.advance(story)).caption, story.caption)
  })
})
