/** The status of a cluster whose members list their services in different orders. */
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, Schema } from "effect"
import { Replicated } from "effect-raft"
import { Transport } from "effect-raft/Transport"
import { TestClock } from "effect/testing"
import { settle } from "../../../../../test/fixtures/VirtualTime.ts"
import * as TypedCluster from "../../../../raft/test/clusters/TypedCluster.ts"
import * as Connect from "../../../src/internal/connection/connect.ts"
import { effectRaft } from "../../Directory.ts"
import * as RunningCluster from "../../RunningCluster.ts"

const definition = { state: Schema.Int, commands: { Add: Replicated.command({}) }, queries: {} }
const handlers = { Add: (count: number) => [count + 1, undefined] as const }
class Votes extends Replicated.Service<Votes>()("app/Votes", definition) {}
class Likes extends Replicated.Service<Likes>()("app/Likes", definition) {}
const [votes, likes] = [Votes.toLayer(0, handlers), Likes.toLayer(0, handlers)]

/** Like versions before 0.6.0, these nodes do not advertise their first service, so they accept each other. */
const config = { shutdownTimeout: 0, maxLogFormat: 0 }

it.effect.each(["n1", "n3"])(
  "status fails while a member lists another service first (leader: %s)",
  (leader) =>
    RunningCluster.seeded(Effect.gen(function*() {
      const { lead, network, start } = yield* TypedCluster.make(config)
      const status = Effect.suspend(() => settle(effectRaft("status", "--nodes", "n1=n1:1"))).pipe(
        Effect.provideService(Connect.Network, Layer.succeed(Transport, { join: network.join }))
      )
      const { Add } = Context.get(yield* start("n1", votes), Votes)
      yield* start("n2", votes)
      yield* start("n3", (options) => Replicated.node([likes, votes], options))
      yield* settle(lead(leader))
      assert.strictEqual((yield* settle(Effect.flip(Add())))._tag, "Busy")
      const { code, out } = yield* status
      assert.include(out, "Commands are rejected because n3 lists app/Votes after another service")
      assert.strictEqual(code, 1)

      yield* start("n3", (options) => Replicated.node([votes, likes], options))
      yield* TestClock.adjust(5000)
      yield* settle(Effect.andThen(lead("n1"), Add()))
      assert.strictEqual((yield* status).code, 0)
    }))
)

it.effect("status names both sides if only the member with the wrong order detects the mismatch", () =>
  RunningCluster.seeded(Effect.gen(function*() {
    const { lead, network, start } = yield* TypedCluster.make(config)
    for (const id of ["n1", "n2"]) yield* start(id, (options) => Replicated.node([votes, likes], options))
    yield* start("n3", likes)
    yield* settle(lead("n1"))
    const { out } = yield* settle(effectRaft("status", "--nodes", "n1=n1:1")).pipe(
      Effect.provideService(Connect.Network, Layer.succeed(Transport, { join: network.join }))
    )
    assert.match(
      out,
      /On n3: .* n1 lists app\/Likes after .* this node lists it first\. Either order may be wrong/,
      out
    )
  })))
