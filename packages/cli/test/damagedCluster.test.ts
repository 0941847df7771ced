import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import { Unreachable } from "effect-raft/RaftError"
import { TestClock } from "effect/testing"
import * as Recover from "../src/internal/recovery/recover.ts"
import * as FakeNode from "./FakeNode.ts"
import * as RunningCluster from "./RunningCluster.ts"

/** A cluster that has stopped, in which these disks have lost their last entry. The others in the list run again. */
const damaged = Effect.fnUntraced(function*(ids: ReadonlyArray<string>, harmed: ReadonlyArray<string>) {
  const cluster = yield* RunningCluster.make({ ids })
  yield* TestClock.adjust(1000)
  for (const id of ids) yield* cluster.stop(id)
  for (const id of harmed) {
    const disk = cluster.disks.get(id) ?? assert.fail(`${id} has no disk`)
    MemoryStorage.damage(disk, disk.recovered.log.last)
  }
  return cluster
})

describe("effect-raft recover, when disks are damaged", () => {
  const { seeded } = RunningCluster

  it.effect("lets a sound node lead and repair the others, although a majority answers", () =>
    seeded(Effect.gen(function*() {
      const { awaitLeader, disks, effectRaft, start } = yield* damaged(["n1", "n2", "n3"], ["n1", "n2"])
      for (const id of ["n1", "n2", "n3"]) yield* start(id)
      yield* TestClock.adjust(5000)

      const { code, err, out } = yield* effectRaft("recover", "--yes")

      assert.strictEqual(code, 0, err)
      assert.strictEqual(out, "n3 leads. The other survivors vote once they have caught up.")
      assert.include(
        err,
        "n3 has most of the log, up to entry 2, and would lead. Survivors: n1, n2, n3.\nNo member is given"
      )
      assert.include(err, "Disks that have lost a part of the log: n1, n2.")
      assert.include(err, "No acknowledged command is lost.")
      assert.notInclude(err, "These do not answer")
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
      ["goes on with two nodes, of which one is damaged", ["n1", "n2", "n3"], "n2", "n3", "Given up for good: n1."],
      ["keeps what the disk of an only node still has", ["n1"], "n1", "n1", "Acknowledged commands may be lost"]
    ] as const
  )("%s", ([, ids, harmed, leader, sentence]) =>
    seeded(Effect.gen(function*() {
      const { awaitLeader, effectRaft, start } = yield* damaged(ids, [harmed])
      for (const id of new Set([harmed, leader])) yield* start(id)
      yield* TestClock.adjust(5000)

      const { code, err } = yield* effectRaft("recover", "--yes")

      assert.strictEqual(code, 0, err)
      assert.include(err, sentence)
      assert.strictEqual((yield* awaitLeader).id, leader)
    })))
})

it.effect("effect-raft recover gives up no node that answers, and does not tell what it has", () =>
  Effect.gen(function*() {
    const silence = new Unreachable({ node: "n2", reason: "Silent", detail: "it has not answered in time" })
    const cluster = FakeNode.clusterOf((id) => FakeNode.make(id, id === "n2" ? { summary: Effect.fail(silence) } : {}))
    const answers = new Map(["n1", "n2"].map((id) => [id, FakeNode.statusOf(id)]))
    const survey = {
      cluster: "raft",
      members: FakeNode.membership.members,
      leader: undefined,
      answers,
      silent: new Map()
    }

    const { code, sentence } = yield* Effect.flip(Recover.planOf(cluster, survey))

    assert.strictEqual(code, 2)
    assert.include(sentence, "Nothing was changed: n2 answers, and has not told what it has. Run this again.")
    assert.include(sentence, "it has not answered in time")
  }))
