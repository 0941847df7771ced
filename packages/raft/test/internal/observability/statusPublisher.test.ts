/** Tests the status that a node publishes before anything has changed. */
import { assert, it } from "@effect/vitest"
import { Effect, Option, Stream } from "effect"
import { TestClock } from "effect/testing"
import * as TestNodes from "../../../../../test/fixtures/TestNodes.ts"

const { bytes, result, seeded } = TestNodes

it.effect("a starting node connects to its peers before it starts an election", () =>
  seeded(Effect.gen(function*() {
    const nodes = yield* TestNodes.make()
    yield* TestClock.adjust(50)
    for (const { raft } of nodes.running()) {
      assert.strictEqual((yield* raft.status).term, 0)
      assert.lengthOf(yield* raft.peers, 2)
    }
  })))

it.effect("a subscriber to a node's changes first receives the current status", () =>
  seeded(Effect.gen(function*() {
    const nodes = yield* TestNodes.make({ ids: ["n1"] })
    const { raft } = yield* nodes.awaitLeader
    for (const command of ["a", "b"]) yield* result(raft.propose(bytes(command)))
    assert.deepStrictEqual(yield* Stream.runHead(raft.changes), Option.some(yield* raft.status))
  })))
