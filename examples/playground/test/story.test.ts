import { Script } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import { readFileSync } from "node:fs"
import * as Story from "../src/Story.ts"
import { stepsOf } from "./steps.ts"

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
    elected = Story.advance(elected)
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
    const steps = stepsOf(script)

    assert.include(Story.narration(steps[0]!), "The log with the higher last term wins")
    assert.isTrue(steps.some((story) => Story.narration(story).includes("In the other direction")))
    assert.strictEqual(Script.run(steps.at(-1)!.text), steps.at(-1)!.text)
  })

  it("stops at the end of a lesson, and keeps the lesson after an undo", () => {
    const end = Story.advance(Story.startLesson("> node n1 n2\n> timeout n1"))

    assert.match(Story.progress(end), /^End of the scenario/)
    assert.strictEqual(Story.advance(end), end)
    assert.strictEqual(Story.progress(Story.undo(end)), "Step 1 of 2.")
    assert.strictEqual(Story.advance(Story.undo(end)).text, end.text)
  })

  it("leaves a lesson with a user's command, and returns when that command is undone", () => {
    const crashed = Story.act(Story.startLesson(script), "crash n1")

    assert.match(Story.progress(crashed), /^Free play/)
    assert.match(Story.progress(Story.undo(crashed)), /^Step 1 of/)
  })

  it("reports an invalid command and continues", () => {
    const wrong = Story.act(Story.bootstrap(3), "crash n9")

    assert.strictEqual(wrong.caption, "\"crash n9\" failed: unknown node n9.")
    assert.isTrue(Story.act(wrong, "crash n1").text.endsWith("n1 crashes"))
  })
})
