/** Leases on `layerTest`, whose clock stands still. */
import { RaftNode } from "@effect-raft/node"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { Leases, Replicated } from "effect-raft"

class Fleet extends Replicated.Service<Fleet>()("test/Fleet", {
  state: Schema.Struct({ alive: Leases.schema() }),
  commands: { Join: Replicated.command({ payload: { key: Schema.String }, success: Leases.Lease }) },
  queries: {}
}) {
  static readonly layer = Fleet.toLayer(
    { alive: Leases.empty },
    {
      Join: (state, { key }) => {
        const [alive, lease] = Leases.grant(state.alive, key, "10 seconds")
        return [{ alive }, lease]
      }
    }
  )
}

const join = (key: string) => Fleet.use((fleet) => fleet.Join({ key }))

const hold = (lease: Leases.Lease) => Leases.hold(Fleet, "alive", lease, Effect.succeed(lease.key))

it.effect("`hold` needs no adjustment of the clock, in a row or concurrently", () =>
  Effect.gen(function*() {
    const keys = Array.from({ length: 50 }, (_, key) => String(key))
    for (const key of keys.slice(0, 20)) assert.strictEqual(yield* Effect.flatMap(join(key), hold), key)
    const leases = yield* Effect.forEach(keys, join, { concurrency: "unbounded" })
    assert.deepStrictEqual(yield* Effect.forEach(leases, hold, { concurrency: "unbounded" }), keys)
  }).pipe(Effect.provide(Layer.provide(RaftNode.serve([Fleet.layer]), RaftNode.layerTest))))
