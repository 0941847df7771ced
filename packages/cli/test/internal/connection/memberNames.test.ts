/** The names in `RAFT_PEERS` as arguments of commands. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import * as TestNodes from "../../../../../test/fixtures/TestNodes.ts"
import * as MemberNames from "../../../src/internal/connection/memberNames.ts"
import * as RunningCluster from "../../RunningCluster.ts"

const ids = ["n1-0000000a", "n2-0000000b", "n3-0000000c"]

it("an exact ID takes precedence, and a name is no prefix", () => {
  const nodes = ["n1", "n1-0000000a", "n2-east", "n22-0000000b"].map((id) => ({ id }))
  assert.deepStrictEqual(["n1", "n2", "n22"].flatMap((name) => MemberNames.allOf(name, nodes)), [
    "n1",
    "n2",
    "n22-0000000b"
  ])
})

it.effect("commands accept the name of a member", () =>
  RunningCluster.seeded(Effect.gen(function*() {
    const cluster = yield* RunningCluster.make({ ids })
    yield* TestNodes.result((yield* cluster.awaitLeader).raft.propose("one"))
    for (
      const [line, expected] of Object.entries({
        "wait n2": "n2 is ready",
        "snapshot n2": "Snapshot taken on n2-0000000b",
        "explain n2": "n2-0000000b",
        "alarms clear n2": "No alarms",
        "transfer n2": "n2-0000000b is the leader",
        "promote n3": "n3-0000000c is already a voter",
        "move n3 n3-0000000c:1": "n3-0000000c updated",
        "remove n3": "n3-0000000c removed"
      })
    ) {
      const { code, err, out } = yield* cluster.effectRaft(...line.split(" "))
      assert.strictEqual(code, 0, `${line}: ${err}`)
      assert.include(out, expected)
    }
  })))

it.effect("a name of two members is rejected with their IDs", () =>
  RunningCluster.seeded(Effect.gen(function*() {
    const cluster = yield* RunningCluster.make({ ids })
    const { raft } = yield* cluster.awaitLeader
    yield* TestNodes.result(raft.propose("one"))
    yield* TestNodes.result(raft.addLearner({ id: "n2-0000000d", address: "new:1" }))
    for (const line of ["remove n2", "transfer n2", "services --from n2", "replace n2 n4 n4:1"]) {
      const { code, err } = yield* cluster.effectRaft(...line.split(" "))
      assert.strictEqual(code, 2, line)
      assert.include(err, "Use one of: n2-0000000b, n2-0000000d")
    }
    assert.lengthOf((yield* raft.summary).membership.members, 4)
  })))

it.effect("a repeated `remove` spares the member that has the removed ID as its name", () =>
  RunningCluster.seeded(Effect.gen(function*() {
    const cluster = yield* RunningCluster.make({ ids: ["n1", ...ids] })
    yield* TestNodes.result((yield* cluster.awaitLeader).raft.propose("one"))
    assert.include((yield* cluster.effectRaft("remove", "n1")).out, "Member n1 removed")
    const { code, err } = yield* cluster.effectRaft("remove", "n1")
    assert.strictEqual(code, 2)
    assert.include(err, "n1 has already been removed. To remove n1-0000000a too, pass that ID")
  })))
