/** Tests the guide's steps for removing a service, and that a member fetches the state if the steps are cut short. */
import { RunningClock } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger, Schema } from "effect"
import { Raft, Replicated } from "effect-raft"
import * as TypedCluster from "../../../clusters/TypedCluster.ts"

const definition = { state: Schema.Int, commands: { Add: Replicated.command({}) }, queries: {} }
class Kept extends Replicated.Service<Kept>()("test/Kept", definition) {}
class Removed extends Replicated.Service<Removed>()("test/Removed", definition) {}

const handlers = { Add: (sum: number) => [sum + 1, undefined] as const }
const kept = Kept.toLayer(0, handlers)
const beside = (other: Replicated.NodeLayer<never>) => (options: Raft.Options) =>
  Replicated.node([kept, other], options)
const retiring = beside(Replicated.retired("test/Removed"))

it.effect.each([true, false])(
  "a new member joins without `retired` (compacted: %s)",
  (compacts) =>
    Effect.gen(function*() {
      const cluster = yield* TypedCluster.make({ entriesKept: 20 }, ["n1"])
      const start = (id: string, version: typeof retiring) =>
        Effect.map(
          Effect.tap(
            cluster.start(id, (options) => version(id === "n1" ? options : { id })),
            Effect.sleep("3 seconds")
          ),
          (services) => ({ raft: Context.get(services, Raft.Raft), add: Context.get(services, Kept).Add({}) })
        )
      const both = yield* cluster.start(
        "n1",
        (options) => Replicated.node([kept, Removed.toLayer(0, handlers)], options)
      )
      yield* Context.get(both, Removed).Add({})
      const { add, raft } = yield* start("n1", retiring)
      const { last } = yield* Effect.andThen(add, raft.status)
      if (compacts) yield* Effect.replicateEffect(add, 30)
      yield* Effect.andThen(raft.snapshot, Effect.sleep("1 second"))
      assert.strictEqual((yield* raft.status).first > last, compacts)

      const [n1, n2] = [yield* start("n1", kept), yield* start("n2", kept)]
      yield* n1.raft.changeMembership({ _tag: "AddLearner", member: { id: "n2", address: "n2" } })
      const { blocked } = yield* Effect.delay(n2.raft.explain(), "5 seconds")
      assert.isNull(blocked)
      yield* n2.add
    }).pipe(Effect.provide(Layer.merge(RunningClock.layer, Logger.layer([]))), Effect.scoped)
)
