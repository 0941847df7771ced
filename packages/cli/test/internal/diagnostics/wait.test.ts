/** Tests `effect-raft wait`. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import * as TestNodes from "../../../../../test/fixtures/TestNodes.ts"
import * as MixedCluster from "../../../../raft/test/internal/parts/MixedCluster.ts"
import * as Wait from "../../../src/internal/diagnostics/wait.ts"
import * as RunningCluster from "../../RunningCluster.ts"

describe("effect-raft wait", () => {
  it.effect("returns once there is a leader, a member is ready, or all members are ready", () =>
    RunningCluster.seeded(Effect.gen(function*() {
      const cluster = yield* RunningCluster.make()
      const { id, raft } = yield* cluster.awaitLeader
      const other = id === "n1" ? "n2" : "n1"
      yield* raft.propose("one")
      assert.deepInclude(yield* cluster.effectRaft("wait"), { code: 0, out: `${id} is the leader.`, err: "" })
      // Connection flags may precede the subcommand.
      const before = yield* cluster.effectRaft(`--nodes=${id}=${id}:1`, "--cluster", "raft", "wait")
      assert.deepInclude(before, { code: 0, out: `${id} is the leader.` })
      assert.include(
        (yield* cluster.effectRaft("wait", "--all")).out,
        `All members are ready, and ${id} is the leader.`
      )

      yield* TestNodes.result(cluster.stop(other))
      const late = yield* cluster.effectRaft("wait", other, "--timeout", "2 s")
      assert.strictEqual(late.code, 1)
      assert.match(late.err, new RegExp(`Timed out after 2 s: ${other} is unreachable: `))
      assert.match((yield* cluster.effectRaft("wait", "--all", "--timeout", "2s")).err, /Timed out after 2s: /)

      const start = yield* Effect.forkChild(Effect.delay(cluster.start(other), 5000))
      assert.include((yield* cluster.effectRaft("wait", other)).out, `${other} is ready, and ${id} is the leader.`)
      assert.isDefined(start.pollUnsafe())
    })))

  it.effect("does not trust the commit index of a leader that has just restarted", () =>
    RunningCluster.seeded(Effect.gen(function*() {
      const nodes = yield* RunningCluster.make()
      yield* (yield* nodes.awaitLeader).raft.propose("one")
      const reasons: Array<string> = []
      yield* yield* TestNodes.result(nodes.within((cluster) => {
        const node = (id: string) => ({
          ...cluster.operator.node(id),
          status: Effect.map(
            cluster.operator.node(id).status,
            (status) => reasons.length === 0 ? { ...status, commit: 0, applied: 0 } : status
          )
        })
        const operator = { ...cluster.operator, node }
        return Wait.until({ ...cluster, operator }, "all", (reason) => void reasons.push(reason))
      }))
      assert.match(reasons.join(), /entries behind/)
    })))

  it.effect("does not accept a blocked member of an idle cluster", () =>
    RunningCluster.seeded(Effect.gen(function*() {
      let abilities = ["test/new"]
      const cluster = yield* RunningCluster.make({ machine: (_, machine) => ({ ...machine, abilities }) })
      const leader = yield* cluster.awaitLeader
      yield* TestNodes.result(leader.raft.propose("one"))
      const { id, raft } = cluster.get(leader.id === "n1" ? "n2" : "n1")
      yield* TestNodes.elapse(Effect.delay(raft.snapshot, 2000), 3000)
      abilities = []
      yield* Effect.andThen(TestNodes.result(cluster.stop(id)), cluster.start(id))
      const { code, err } = yield* cluster.effectRaft("wait", id, "--timeout", "5s")
      assert.strictEqual(code, 1)
      assert.match(err, new RegExp(`${id} is blocked: .*test/new`))
      assert.match((yield* cluster.effectRaft("status")).out, new RegExp(`${id}.*test/new`))
    })))

  it.effect("waits until a member's parts have applied their backlog", () =>
    RunningCluster.seeded(Effect.gen(function*() {
      const cluster = yield* MixedCluster.make()
      const { disk, id } = cluster.followers[0]!
      yield* cluster.stop(id)
      yield* MixedCluster.run(cluster.leader.words.propose("one"))
      disk.delay = 3000
      yield* cluster.start(id)
      const connected = { name: "raft", seeds: [], operator: yield* cluster.operator }
      yield* MixedCluster.run(Wait.until(connected as never, { id }, () => {}))
      assert.deepStrictEqual(disk.content.items, ["one"])
    })))

  it.effect("waits for the removal of a predecessor, if the member follows RAFT_PEERS", () =>
    RunningCluster.seeded(Effect.gen(function*() {
      const cluster = yield* RunningCluster.make()
      const { raft } = yield* cluster.awaitLeader
      const wait = () => cluster.effectRaft("wait", "n1", "--timeout", "2s")
      yield* TestNodes.result(raft.propose("one"))
      yield* TestNodes.result(raft.addLearner({ id: "n1-0123abcd", address: "old:1" }))
      assert.strictEqual((yield* wait()).code, 0)

      const { members, voters } = (yield* raft.summary).membership
      const listed = members.map((member) => ({ ...member, metadata: { "effect-raft/peers": "n1,n2,n3" } }))
      yield* TestNodes.result(raft.changeMembership({ _tag: "Replace", members: listed, voters }))
      assert.include((yield* wait()).err, "n1 has not replaced n1-0123abcd yet")
      yield* TestNodes.result(raft.remove("n1-0123abcd"))
      assert.strictEqual((yield* wait()).code, 0)
    })))

  it.effect("says why no node is reachable", () =>
    RunningCluster.seeded(Effect.gen(function*() {
      const cluster = yield* RunningCluster.make()
      yield* cluster.awaitLeader
      for (const condition of [[], ["n1"], ["--all"]]) {
        const { code, err } = yield* cluster.effectRaft("wait", ...condition, "--cluster", "other", "--timeout", "12s")
        assert.strictEqual(code, 1)
        assert.match(err, /Timed out after 12s: no node is reachable: .*Set the cluster name with --cluster/)
      }
    })))

  it.effect("reports the unmet condition, and rejects invalid arguments", () =>
    RunningCluster.seeded(Effect.gen(function*() {
      const cluster = yield* RunningCluster.make()
      const { id } = yield* cluster.awaitLeader
      for (const each of ["n1", "n2", "n3"]) if (each !== id) yield* TestNodes.result(cluster.stop(each))
      yield* TestClock.adjust(5000)
      assert.include((yield* cluster.effectRaft("wait", "--timeout", "1s")).err, "the cluster has no leader")
      assert.include((yield* cluster.effectRaft("wait", "n9", "--timeout", "1s")).err, "n9 is not a member")
      for (const args of [["--timeout", "60"], ["--timeout", "soon"], ["n1", "--all"]]) {
        const { code, err } = yield* cluster.effectRaft("wait", ...args)
        assert.strictEqual(code, 2, err)
      }
    })))
})
