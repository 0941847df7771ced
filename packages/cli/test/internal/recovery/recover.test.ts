import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import { Unreachable } from "effect-raft/RaftError"
import { TestClock } from "effect/testing"
import * as Recover from "../../../src/internal/recovery/recover.ts"
import * as FakeNode from "../../FakeNode.ts"
import * as RunningCluster from "../../RunningCluster.ts"

/** A stopped cluster in which the disks of `corrupted` have lost their last entry. */
const corruptCluster = Effect.fnUntraced(function*(ids: ReadonlyArray<string>, corrupted: ReadonlyArray<string>) {
  const cluster = yield* RunningCluster.make({ ids })
  yield* TestClock.adjust(1000)
  for (const id of ids) yield* cluster.stop(id)
  for (const id of corrupted) {
    const disk = cluster.disks.get(id) ?? assert.fail(`${id} has no disk`)
    MemoryStorage.damage(disk, disk.recovered.log.last)
  }
  return cluster
})

describe("effect-raft recover with corrupt disks", () => {
  const { seeded } = RunningCluster

  it.effect("makes an intact node the leader, which repairs the others, even though a majority is reachable", () =>
    seeded(Effect.gen(function*() {
      const { awaitLeader, disks, effectRaft, start } = yield* corruptCluster(["n1", "n2", "n3"], ["n1", "n2"])
      for (const id of ["n1", "n2", "n3"]) yield* start(id)
      yield* TestClock.adjust(5000)

      const { code, err, out } = yield* effectRaft("recover", "--yes")

      assert.strictEqual(code, 0, err)
      assert.strictEqual(out, "n3 is the leader. The other surviving voters vote again once they have caught up.")
      assert.include(
        err,
        "New leader: n3 (most up-to-date log, last index 2). Survivors: n1, n2, n3.\nNo member will be removed"
      )
      assert.include(err, "Members that lost log entries: n1, n2.")
      assert.include(err, "No acknowledged command is lost, unless")
      assert.notInclude(err, "Unreachable nodes")
      assert.strictEqual((yield* awaitLeader).id, "n3")
      yield* TestClock.adjust(5000)
      assert.deepStrictEqual([...disks.values()].map((disk) => disk.damaged), [undefined, undefined, undefined])
      assert.deepStrictEqual(
        (yield* (yield* awaitLeader).raft.status).members.map(({ role }) => role),
        ["voter", "voter", "voter"]
      )
    })))

  it.effect.each(
    [
      [
        "recovers from two survivors, one of them corrupt",
        ["n1", "n2", "n3"],
        "n2",
        "n3",
        "Members to remove permanently: n1."
      ],
      ["keeps the remaining data of a single-node cluster", ["n1"], "n1", "n1", "Acknowledged commands may be lost"]
    ] as const
  )("%s", ([, ids, corrupted, leader, message]) =>
    seeded(Effect.gen(function*() {
      const { awaitLeader, effectRaft, start } = yield* corruptCluster(ids, [corrupted])
      for (const id of new Set([corrupted, leader])) yield* start(id)
      yield* TestClock.adjust(5000)

      const { code, err } = yield* effectRaft("recover", "--yes")

      assert.strictEqual(code, 0, err)
      assert.include(err, message)
      assert.strictEqual((yield* awaitLeader).id, leader)
    })))
})

it.effect("effect-raft recover does not remove a reachable node that returns no log summary", () =>
  Effect.gen(function*() {
    const timedOut = new Unreachable({ node: "n2", reason: "Silent", detail: "it has not answered in time" })
    const cluster = FakeNode.clusterOf((id) => FakeNode.make(id, id === "n2" ? { summary: Effect.fail(timedOut) } : {}))
    const responses = new Map(["n1", "n2"].map((id) => [id, FakeNode.statusOf(id)]))
    const poll = {
      cluster: "raft",
      members: FakeNode.membership.members,
      leader: undefined,
      responses,
      unreachable: new Map()
    }

    const { code, sentence: message } = yield* Effect.flip(Recover.planOf(cluster, poll))

    assert.strictEqual(code, 2)
    assert.include(message, "Nothing was changed: n2 is reachable but returned no log summary. Run the command again.")
    assert.include(message, "it has not answered in time")
  }))
