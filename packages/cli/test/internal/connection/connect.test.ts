/** Tests the CLI in the environment of a node that uses `RAFT_PEERS`. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import * as RunningCluster from "../../RunningCluster.ts"

const ids = ["n1-0000000a", "n2-0000000b", "n3-0000000c"]

it.effect.each(["n1=a:1; n2=b:1", "a:1, b:1", "a:1,b:1,", "a:1; b:1", "a:1\nb:1"])(
  "connects to the addresses in RAFT_PEERS=%s, whose names are not node IDs",
  (RAFT_PEERS) =>
    RunningCluster.seeded(Effect.gen(function*() {
      const cluster = yield* RunningCluster.make({ ids, environment: { RAFT_PEERS } })
      assert.deepStrictEqual(yield* cluster.within(({ seeds }) => Effect.succeed(seeds)), ["a:1", "b:1"])
    }))
)

it.effect("waits for a member by its name in RAFT_PEERS", () =>
  RunningCluster.seeded(Effect.gen(function*() {
    const cluster = yield* RunningCluster.make({ ids })
    assert.include((yield* cluster.effectRaft("wait", "n2", "--timeout", "2s")).out, "n2 is ready")
    assert.include((yield* cluster.effectRaft("wait", "n4", "--timeout", "2s")).err, "n4 is not a member")
  })))
