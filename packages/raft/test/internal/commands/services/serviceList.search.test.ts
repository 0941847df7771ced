import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { sampleOf } from "../../../../../../test/fixtures/completeRun.ts"
import * as Releases from "./Releases.ts"

const additions = [["A", "B"], ["#words", "A"], ["words", "A"], ["A", "#words"], ["A", "words"]] as const

describe.each([[1, false], [2, true]])("feature level %i, snapshots: %s", (featureLevel, hasSnapshots) => {
  it.effect.each(sampleOf(additions, 2, Number(hasSnapshots)))(
    "an unused service can be rolled back and added again: %s",
    ([kept, added]) =>
      Effect.gen(function*() {
        const cluster = yield* Releases.make(kept, 3, { featureLevel })
        yield* cluster.use("n1", kept)
        yield* cluster.deploy(`${kept} ${added}`)
        if (hasSnapshots) yield* cluster.snapshot
        yield* cluster.deploy(kept)
        yield* cluster.restart("n1", `${kept} ${added}`)
        yield* cluster.pause
        assert.propertyVal(yield* Effect.flip(cluster.use("n1", added)), "_tag", "Busy")
        for (const [i, id] of cluster.ids.entries()) assert.strictEqual(yield* cluster.use(id, kept), i + 2)
        if (hasSnapshots) yield* cluster.snapshot
        yield* cluster.deploy(`${kept} ${added}`)
        assert.strictEqual(yield* cluster.use("n1", added), 1)
        assert.deepStrictEqual(yield* cluster.alarms, [])
      })
  )

  it.effect.each(sampleOf(additions, 2, Number(!hasSnapshots)))(
    "a node without a used service stops: %s",
    ([kept, added]) =>
      Effect.gen(function*() {
        const cluster = yield* Releases.make(`${kept} ${added}`, 3, { featureLevel })
        for (const name of [kept, added]) yield* cluster.use("n1", name)
        if (hasSnapshots) yield* cluster.snapshot
        yield* cluster.restart("n3", kept)
        yield* Effect.flip(cluster.use("n3", kept))
        assert.match(yield* cluster.reasonsOf("n3"), /(app\/[AB]|test\/Words|typed service).* does not run/)
        yield* cluster.restart("n3", `${kept} ${added}`)
        assert.strictEqual(yield* cluster.use("n3", added), 2)
      })
  )
})

it.effect.each([false, true])(
  "a renamed service stops the first node (snapshot: %s)",
  (hasSnapshot) =>
    Effect.gen(function*() {
      const cluster = yield* Releases.make("A")
      yield* cluster.use("n1", "A")
      if (hasSnapshot) yield* cluster.snapshot
      yield* cluster.restart("n3", "B")
      yield* Effect.flip(cluster.use("n3", "B"))
      assert.include(yield* cluster.reasonsOf("n3"), "Replicated.retired(\"app/A\")")
      yield* cluster.restart("n3", "A")
      assert.strictEqual(yield* cluster.use("n3", "A"), 2)
    })
)
