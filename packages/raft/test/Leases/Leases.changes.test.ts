/** Tests the expiries of leases in a service's change stream. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, expectTypeOf, it } from "@effect/vitest"
import { Effect, Logger, Schema, Stream } from "effect"
import { Leases, Raft, Replicated } from "effect-raft"

const definition = {
  state: Schema.Struct({ alive: Leases.schema() }),
  commands: { Join: Replicated.command({ payload: { key: Schema.String }, success: Leases.Lease }) },
  queries: {}
}

class Fleet extends Replicated.Service<Fleet>()("test/Fleet", definition) {
  static readonly layer = Fleet.toLayer(
    { alive: Leases.empty },
    {
      Join: (state, { key }) => {
        const [alive, lease] = Leases.grant(state.alive, key, "2 seconds")
        return [{ alive }, lease]
      }
    }
  )
}

type Change = Replicated.Change<typeof definition>

it("a service with leases has the change Expired, and not Outbox", () => {
  expectTypeOf<Change["_tag"]>().toEqualTypeOf<"Applied" | "Due" | "Expired" | "Missed">()
  expectTypeOf<Extract<Change, { _tag: "Expired" }>["field"]>().toEqualTypeOf<"alive">()
  expectTypeOf<Extract<Change, { _tag: "Expired" }>["lease"]>().toEqualTypeOf<Leases.Lease>()
})

it.effect("members and remote clients receive each expiry with its lease, and none that had no effect", () =>
  TestCluster.scenario(
    Fleet.layer,
    Effect.fnUntraced(function*(cluster) {
      const join = (key: string) => cluster.leader.run(Fleet.use((fleet) => fleet.Join({ key })))
      const lease = yield* join("a")
      const { term } = yield* cluster.leader.run(Raft.Raft.use((raft) => raft.status))
      const expire = (payload: object) =>
        cluster.leader.run(Fleet.use((fleet): Effect.Effect<unknown> => Reflect.get(fleet, "alive.expire1")(payload)))
      yield* expire({ key: "a", token: lease.token, term: term - 1 })
      yield* expire({ key: "a", token: lease.token + 1, term })
      yield* Effect.delay(join("b"), "4 seconds")

      const firstThree = Stream.runCollect(Stream.take(Replicated.changes(Fleet), 3))
      const local = yield* cluster.node("n2").run(firstThree)
      assert.deepStrictEqual(local.map(({ _tag }) => _tag), ["Applied", "Expired", "Applied"])
      assert.deepInclude(local[1], { field: "alive", lease })
      assert.deepStrictEqual(yield* Effect.provide(firstThree, cluster.client([Fleet])), local)
    })
  ).pipe(Effect.provide(Logger.layer([]))))
