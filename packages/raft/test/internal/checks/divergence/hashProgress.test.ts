import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { elapse } from "../../../../../../test/fixtures/TestNodes.ts"
import { HashProgress } from "../../../../src/internal/checks/divergence/hashProgress.ts"
import { silenceTimeout } from "../../../../src/internal/machine/stateHolders.ts"

it("a member is hashing until it reports that hash, or falls silent", () => {
  let now = 0
  const progress = new HashProgress({ now: () => now })
  for (const id of ["n2", "n3", "n4"]) progress.onNotice(id, 5)
  progress.onReport("n2", 5)
  progress.onReport("n3", 4)
  now = silenceTimeout - 1
  progress.onNotice("n4", 5)
  assert.deepStrictEqual(progress.members, ["n3", "n4"])
  now++
  assert.deepStrictEqual(progress.members, ["n4"])
})

it("a member counts as applying only while it answers pings", () => {
  let now = 5000
  const progress = new HashProgress({ now: () => now })
  progress.onPong("n2")
  now += silenceTimeout - 1
  assert.deepStrictEqual([progress.isApplying("n2"), progress.isApplying("n3")], [true, false])
  now++
  assert.isFalse(progress.isApplying("n2"))
})

it.effect("a node sends notices for as long as it hashes", () =>
  Effect.gen(function*() {
    const [progress, notices] = [new HashProgress({ now: () => 0 }), new Array<number | undefined>()]
    yield* elapse(progress.during(5, Effect.sleep(350), () => notices.push(progress.own)), 2000)
    assert.deepStrictEqual([notices, progress.own], [[5, 5, 5], undefined])
  }))

it.effect("a node works at full speed until it has hashed the latest awaited index", () =>
  Effect.gen(function*() {
    const progress = new HashProgress({ now: () => 0 })
    for (const index of [6, 5]) progress.onUrgent(index)
    const isAwaitedAfter = (index: number) =>
      Effect.map(progress.during(index, Effect.void, () => {}), progress.isAwaited)
    assert.deepStrictEqual(yield* Effect.forEach([5, 6], isAwaitedAfter), [true, false])
  }))
