import { assert, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { StateMachine } from "effect-raft"
import { TestClock } from "effect/testing"
import * as TestNodes from "../../../../../test/fixtures/TestNodes.ts"
import * as RunningCluster from "../../RunningCluster.ts"
import * as Shop from "../inspection/Shop.ts"
import * as WorkCluster from "../work/WorkCluster.ts"

it.effect.each([{ ids: ["n1"] }, { ids: ["n1", "n2", "n3"], witnesses: ["n3"] }])(
  "compacts the quiet log of a custom state machine on $ids",
  (options) =>
    RunningCluster.seeded(Effect.gen(function*() {
      const { awaitLeader, effectRaft, get } = yield* RunningCluster.make(options)
      const { raft } = yield* awaitLeader
      // The second run finds a log that the first has compacted.
      for (let run = 0; run < 2; run++) {
        const { last } = yield* raft.status
        // Without a new entry, the next snapshot would be this one, which has kept its entries.
        for (const id of options.ids) yield* effectRaft("snapshot", id)
        const { code, err } = yield* effectRaft("erase")
        assert.strictEqual(code, 0, err)
        for (const id of options.ids) assert.isAbove((yield* get(id).raft.status).first, last)
      }
    }))
)

it.effect("refuses a state machine without snapshots, also in a dry run", () =>
  RunningCluster.seeded(Effect.gen(function*() {
    const machine: TestNodes.Options["machine"] = (_, given) => ({ ...given, ...StateMachine.noSnapshots })
    const { awaitLeader, effectRaft } = yield* RunningCluster.make({ ids: ["n1"], machine })
    yield* awaitLeader
    const { code, err } = yield* effectRaft("erase", "--dry-run")
    assert.include(err, "n1: its state machine lacks `snapshot`")
    assert.strictEqual(code, 2)
  })))

it.effect("names a member that lags", () =>
  RunningCluster.seeded(Effect.gen(function*() {
    const { awaitLeader, effectRaft, network } = yield* RunningCluster.make()
    const { id: leader, raft } = yield* awaitLeader
    const follower = leader === "n1" ? "n2" : "n1"
    yield* network.cut(leader, follower)
    yield* TestNodes.result(raft.propose("late"))
    const erasing = yield* Effect.forkChild(effectRaft("erase"), { startImmediately: true })
    for (let second = 0; second < 61; second++) yield* TestClock.adjust(1000)
    const { code, err } = yield* Fiber.join(erasing)
    assert.include(err, `${follower}: it lags`)
    assert.strictEqual(code, 2)
  })))

it.effect("is rejected by nodes that forbid remote changes", () =>
  WorkCluster.run(Effect.gen(function*() {
    const { cli } = yield* Shop.make(["ada"], { allowsRemoteChanges: false })
    const { code, err } = yield* cli("erase")
    assert.match(err, /Nothing was changed.*\nn1: its options forbid changes.*`allowsRemoteChanges`/)
    assert.strictEqual(code, 2)
  })))
