/** The leader's loop, on an in-memory network. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { Raft } from "effect-raft"
import { listKey } from "effect-raft/shared/PeerList"
import { TestClock } from "effect/testing"
import * as TestNodes from "../../../../../test/fixtures/TestNodes.ts"
import * as Resizing from "../../../src/internal/autoMembership/resizing.ts"

const electionTimeout = 500
const pass = (timeouts: number) => TestClock.adjust(timeouts * electionTimeout)
const listing = (id: string, list: string) => ({ ...TestNodes.member(id), metadata: { [listKey]: list } })

/** The voter n1 lists only itself, and has the learner n2, which is silent. */
const setUp = Effect.gen(function*() {
  const nodes = yield* TestNodes.make({ ids: [] })
  yield* nodes.start("n1", [listing("n1", "n1")])
  const { raft } = yield* nodes.awaitLeader
  yield* yield* TestNodes.result(raft.changeMembership({ _tag: "AddLearner", member: listing("n2", "n2") }))
  yield* pass(5)
  const resize = (node = raft) =>
    Effect.forkScoped(Effect.provideService(Resizing.run(electionTimeout), Raft.Raft, node))
  return { raft, resize, ids: Effect.map(raft.status, ({ members }) => members.map(({ id }) => id)) }
})

it.effect("makes a change once its plan has been the same for ten election timeouts", () =>
  Effect.gen(function*() {
    const { ids, resize } = yield* setUp
    yield* resize()
    yield* pass(10.5)
    assert.deepStrictEqual(yield* ids, ["n1", "n2"])
    yield* pass(1)
    assert.deepStrictEqual(yield* ids, ["n1"])
  }))

it.effect("starts to count again when the plan changes", () =>
  Effect.gen(function*() {
    const { ids, raft, resize } = yield* setUp
    yield* resize()
    yield* pass(8.5)
    yield* yield* TestNodes.result(raft.changeMembership({ _tag: "AddLearner", member: TestNodes.member("manual") }))
    yield* pass(10)
    assert.deepStrictEqual(yield* ids, ["manual", "n1", "n2"])
    yield* pass(1)
    assert.deepStrictEqual(yield* ids, ["manual", "n1"])
  }))

it.effect("does not undo a change that follows its last read, and tries again", () =>
  Effect.gen(function*() {
    const { ids, raft, resize } = yield* setUp
    const add = Effect.orDie(raft.changeMembership({ _tag: "AddLearner", member: TestNodes.member("manual") }))
    let rounds = 0
    yield* resize({ ...raft, summary: Effect.tap(raft.summary, () => ++rounds === 11 ? add : Effect.void) })
    yield* pass(12)
    assert.deepStrictEqual(yield* ids, ["manual", "n1", "n2"])
    yield* pass(12)
    assert.deepStrictEqual(yield* ids, ["manual", "n1"])
  }))
