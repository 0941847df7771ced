/** A removed node is added again, with commands on its disk and in its log that a disaster recovery has dropped. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { LastResort } from "effect-raft/engine"
import type { Raft } from "effect-raft/Raft"
import { TestClock } from "effect/testing"
import { member, seeded } from "../../../../../test/fixtures/TestNodes.ts"
import * as FakePart from "./FakePart.ts"
import * as MixedCluster from "./MixedCluster.ts"

const { run } = MixedCluster

/** The divergence check would repair a wrong state before the test reads it. */
const unchecked = { cannotCompare: true }

interface Scenario {
  readonly dropped: number
  readonly added: number
  readonly hasOwnSnapshot?: boolean
  readonly bySnapshot?: boolean
  /** The node's own snapshot has the dropped commands, and other entries move the leader's snapshot past it. */
  readonly isCompacted?: boolean
  /** The part has no command before the dropped commands. */
  readonly startsEmpty?: boolean
}

/** Appends entries that are not commands. */
const pad = (raft: Raft["Service"], times: number) =>
  Effect.replicateEffect(Effect.andThen(raft.addLearner(member("absent")), raft.remove("absent")), times)

const addAgain = Effect.fnUntraced(function*(node: MixedCluster.NodeOf, scenario: Scenario) {
  const config = scenario.bySnapshot === true ? { entriesKept: 1 } : {}
  const { followers: [lagging, other], leader, restart, start, stop } = yield* MixedCluster.make({ node, config })
  if (scenario.startsEmpty !== true) yield* run(leader.words.propose("kept"))
  yield* TestClock.adjust(2000)
  if (scenario.hasOwnSnapshot === true) yield* run(leader.raft.snapshot)
  yield* stop(lagging!.id)
  yield* run(Effect.replicateEffect(leader.words.propose("dropped"), scenario.dropped))
  if (scenario.isCompacted === true) yield* run(Effect.andThen(pad(leader.raft, 2), leader.raft.snapshot))
  yield* Effect.forEach([leader.id, other!.id], stop)
  const { raft, words } = yield* start(lagging!.id)
  yield* TestClock.adjust(3000)
  const plan = LastResort.plan([yield* raft.summary])
  if (typeof plan === "string") return assert.fail(plan)
  yield* run(raft.forceMembership(plan))
  yield* run(Effect.replicateEffect(words.propose("added"), scenario.added))
  if (scenario.isCompacted === true) yield* run(pad(raft, 20))
  if (scenario.bySnapshot === true) yield* run(raft.snapshot)
  const removed = yield* start(leader.id)
  yield* TestClock.adjust(100)
  yield* run(raft.addLearner(member(leader.id)))
  yield* TestClock.adjust(2000)
  return { removed, restart, expected: yield* run(words.read(undefined)) }
})

describe.each<[string, MixedCluster.NodeOf]>([
  ["alongside a typed service", MixedCluster.mixed(unchecked)],
  ["alone", (disk, options) => FakePart.make(FakePart.Words, disk, unchecked)(options)]
])("%s", (_, node) => {
  it.effect.each<Scenario>([
    { dropped: 0, added: 3 },
    { dropped: 20, added: 0 },
    { dropped: 20, added: 0, bySnapshot: true, isCompacted: true },
    { dropped: 20, added: 0, bySnapshot: true, isCompacted: true, startsEmpty: true },
    ...[3, 30].flatMap((added) => [
      { dropped: 20, added },
      { dropped: 20, added, bySnapshot: true },
      { dropped: 20, added, bySnapshot: true, hasOwnSnapshot: true }
    ])
  ])("a part is reset only if it has dropped commands (%j)", (scenario) =>
    seeded(Effect.gen(function*() {
      const { expected, removed: { disk, id, words }, restart } = yield* addAgain(node, scenario)
      assert.deepStrictEqual(yield* run(words.read(undefined)), expected)
      assert.deepStrictEqual(yield* run((yield* restart(id)).words.read(undefined)), expected)
      assert.strictEqual(disk.resets, Math.sign(scenario.dropped))
    })))

  it.effect("a node that has skipped its own snapshot stops, and a restart rebuilds the part", () =>
    seeded(Effect.gen(function*() {
      const { expected, removed, restart } = yield* addAgain(node, { dropped: 20, added: 3, hasOwnSnapshot: true })
      assert.include(String((yield* run(removed.raft.stopped)).cause), "restart this node")
      const { disk, words } = yield* restart(removed.id)
      assert.deepStrictEqual([yield* run(words.read(undefined)), disk.resets], [expected, 1])
    })))
})

it.effect("a part is reset if a snapshot has a command of a later term at an index that its disk has passed", () =>
  seeded(Effect.gen(function*() {
    const scenario = { dropped: 20, added: 3, bySnapshot: true, isCompacted: true }
    const { expected, removed: { disk, words } } = yield* addAgain(MixedCluster.mixed(), scenario)
    assert.deepStrictEqual([yield* run(words.read(undefined)), disk.resets], [expected, 1])
  })))

it.effect.each([0, 3])(
  "a snapshot of a later epoch resets no part without dropped commands (%i added)",
  (added) =>
    seeded(Effect.gen(function*() {
      const scenario = { dropped: 0, added, bySnapshot: true, isCompacted: true }
      const { expected, removed: { disk, words } } = yield* addAgain(MixedCluster.mixed(), scenario)
      assert.deepStrictEqual(yield* run(words.read(undefined)), expected)
      assert.deepStrictEqual([disk.resets, disk.restores], [0, Math.sign(added)])
    }))
)

it.effect("a node stops if all commands of a part without a disk were dropped, and a restart empties the part", () =>
  seeded(Effect.gen(function*() {
    const scenario = { dropped: 20, added: 0, bySnapshot: true, isCompacted: true, startsEmpty: true }
    const { removed, restart } = yield* addAgain(MixedCluster.mixed({ ...unchecked, isVolatile: true }), scenario)
    assert.include(String((yield* run(removed.raft.stopped)).cause), "restart this node")
    const { words } = yield* restart(removed.id)
    yield* TestClock.adjust(2000)
    assert.deepStrictEqual(yield* run(words.read(undefined)), [])
  })))

it.effect("a part is reset before it receives a snapshot of a later epoch without sections", () =>
  seeded(Effect.gen(function*() {
    const { expected, removed: { disk, words } } = yield* addAgain(
      (each, options) => FakePart.make(FakePart.Words, each, { isUnprefixed: true })(options),
      { dropped: 20, added: 3, bySnapshot: true, isCompacted: true }
    )
    assert.deepStrictEqual([yield* run(words.read(undefined)), disk.resets], [expected, 1])
  })))
