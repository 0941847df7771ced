import { assert, describe, it } from "@effect/vitest"
import * as Lessons from "../src/Lessons.ts"
import { stepsOf } from "./steps.ts"

describe("the lessons", () => {
  it("start with ten in teaching order", () => {
    const titles = Lessons.course.lessons.map(({ title }) => title)

    assert.lengthOf(titles, 10)
    assert.deepStrictEqual([titles[0], titles[5]], ["1. The first election", "6. Figure 8"])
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
