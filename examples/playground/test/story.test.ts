import { Script } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import { readFileSync } from "node:fs"
import * as Story from "../src/Story.ts"

const script = readFileSync(
  new URL("../../../packages/raft/test/scripts/elections/later-term-wins.txt", import.meta.url),
  "utf8"
)

const leaderOf = ({ cluster }: Story.Story) =>
  [...cluster.nodes.values()].find(({ state }) => state.role._tag === "Leader")

/** Runs default steps until there is a leader. */
const untilElected = (story: Story.Story): Story.Story => {
  let elected = story
  for (let turn = 0; turn < 50 && leaderOf(elected) === undefined; turn++) {
    elected = Story.act(elected, Story.nextOf(elected.cluster)?.command ?? "")
  }
  return elected
}

describe("a story", () => {
  it("elects a leader by default steps, and saves as a script that replays identically", () => {
    const elected = untilElected(Story.bootstrap(5))

    assert.strictEqual(leaderOf(elected)?.state.term, 1)
    assert.strictEqual(Script.run(elected.text), elected.text)
  })

  it("repeats an undone command of a lesson", () => {
    const first = Story.startLesson("> node n1 n2\n# An election.\n> timeout n1\n> timeout n2")
    const second = Story.advance(first)
    assert.strictEqual(Story.advance(Story.undo(second)).text, second.text)
  })

  it("undoes the last command, but never the first", () => {
    const elected = untilElected(Story.bootstrap(3))
    const crashed = Story.act(elected, "crash n1")

    assert.isFalse(crashed.cluster.nodes.get("n1")?.isUp)
    assert.strictEqual(Story.undo(crashed).text, elected.text)
    const first = Story.bootstrap(3)
    assert.strictEqual(Story.undo(first), first)
  })

  it("plays a lesson command by command, with the comment before each", () => {
    const steps = [Story.startLesson(script)]
    while ((steps.at(-1)?.remaining.length ?? 0) > 0) steps.push(Story.advance(steps.at(-1)!))

    assert.include(Story.narration(steps[0]!), "The log with the higher last term wins")
    assert.isTrue(steps.some((story) => Story.narration(story).includes("In the other direction")))
    assert.strictEqual(Script.run(steps.at(-1)!.text), steps.at(-1)!.text)
  })

  it("reports an invalid command and continues", () => {
    const wrong = Story.act(Story.bootstrap(3), "crash n9")

    assert.deepStrictEqual(Story.outcome(wrong), ["✗ unknown node n9"])
    assert.isTrue(Story.act(wrong, "crash n1").text.endsWith("n1 crashes"))
  })
})
