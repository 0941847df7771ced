/** The stored address of a sole member, on an in-memory network. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { Raft } from "effect-raft"
import * as TestNodes from "../../../../test/fixtures/TestNodes.ts"
import * as SoleMember from "../../src/internal/soleMember.ts"

it.effect.each([
  { stored: "0.0.0.0:1", given: "a.invalid:1", expected: "a.invalid:1" },
  { stored: "a.invalid:1", given: "127.0.0.1:1", expected: "a.invalid:1" },
  { stored: "127.0.0.1:1", given: "0.0.0.0:1", expected: "127.0.0.1:1" }
])(
  "a member at $stored that starts on $given is at $expected",
  ({ expected, given, stored }) =>
    Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ ids: [] })
      yield* nodes.start("n1", [{ id: "n1", address: stored }])
      const { raft } = yield* nodes.awaitLeader
      yield* yield* TestNodes.result(
        Effect.provideService(Effect.andThen(Raft.ready, SoleMember.moveTo(given)), Raft.Raft, raft)
      )
      assert.deepStrictEqual((yield* raft.status).members.map(({ address }) => address), [expected])
    })
)

it.effect("a cluster on loopback addresses keeps its members when one starts on another address", () =>
  Effect.gen(function*() {
    const members = [1, 2, 3].map((n) => ({ id: `n${n}`, address: `127.0.0.1:${n}` }))
    const nodes = yield* TestNodes.make({ ids: [] })
    for (const { id } of members) yield* nodes.start(id, members)
    const { raft } = yield* nodes.awaitLeader
    yield* yield* TestNodes.result(
      Effect.provideService(Effect.andThen(Raft.ready, SoleMember.moveTo("a.invalid:1")), Raft.Raft, raft)
    )
    assert.deepStrictEqual((yield* raft.status).members.map(({ address, id }) => ({ id, address })), members)
  }))
