import { assert, describe, it } from "@effect/vitest"
import { readFileSync } from "node:fs"
import * as Lessons from "../src/Lessons.ts"
import { stepsOf } from "./steps.ts"

describe("the lessons", () => {
  it("start with the scenarios of \"Raft by this code\", with its titles and in its order", () => {
    const page = new URL("../../../docs/internals/raft-by-this-code.md", import.meta.url)
    const scenarios = Array.from(
      readFileSync(page, "utf8").matchAll(/^\*\*(\d+)\. \[(.+?)\]\((.+?)\)\*\*/gm),
      ([, number, title, path = ""]) => ({
        title: `${number}. ${title}`,
        script: readFileSync(new URL(path, page), "utf8")
      })
    )

    assert.isNotEmpty(scenarios)
    assert.deepStrictEqual(Lessons.course.lessons.map(({ script, title }) => ({ title, script })), scenarios)
  })

  const all = [Lessons.course, ...Lessons.topics].flatMap(({ lessons }) => lessons)

  it.each(all)("include $name, which opens with nodes and has a sentence for each step", ({ script }) => {
    for (const { caption, cluster } of stepsOf(script)) {
      assert.isAbove(cluster.nodes.size, 0)
      assert.match(caption, /^\w[^.]+\.$/)
      assert.notMatch(caption, /undefined|NaN|Infinity| {2}/)
    }
  })
})
