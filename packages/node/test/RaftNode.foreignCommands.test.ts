/** `raft.propose` of bytes that are no command of the node's services. */
import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { Locks, Raft } from "effect-raft"

const foreign = ["", "set a 1", `{"set":"a"}`, `["set"]`, "[1, 2]", "[1", Uint8Array.of(0xff, 0xfe)]

it.effect.each([
  { hosted: "typed services", services: [] },
  { hosted: "typed services and parts", services: [Sql.service()] }
])(
  "a node of $hosted rejects foreign bytes with the remedy, and appends nothing",
  ({ services }) =>
    Effect.gen(function*() {
      const raft = yield* Raft.Raft
      yield* Locks.withLock(Effect.void, "ready")
      const { last } = yield* raft.status
      for (const command of foreign) {
        const exit = String(yield* Effect.exit(raft.propose(command)))
        assert.include(exit, "which hosts typed services: call the service's client")
        assert.include(exit, "RaftNode.serveStateMachine or a Part")
      }
      assert.deepStrictEqual((yield* raft.status).last, last)
    }).pipe(Effect.provide(RaftNode.layerMemory(services)))
)
