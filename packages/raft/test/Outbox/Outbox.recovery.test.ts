/** Tests the IDs of an outbox's items after a disaster recovery that has lost entries. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Effect, Logger, Schema } from "effect"
import { Outbox, Raft, Replicated } from "effect-raft"
import { LastResort } from "effect-raft/engine"

const Mails = Outbox.schema(Schema.String)

class Orders extends Replicated.Service<Orders>()("test/Orders", {
  state: Schema.Struct({ mails: Mails }),
  commands: { Add: Replicated.command({ success: Schema.Int }) },
  queries: {}
}) {
  static readonly layer = Orders.toLayer(
    { mails: Outbox.empty(Mails) },
    {
      Add: (state) => {
        const mails = Outbox.add(state.mails, "mail")
        return [{ mails }, mails.lastId]
      }
    }
  )
}

const add = Orders.use((orders) => orders.Add())

const recover = Raft.Raft.use(Effect.fn(function*(raft) {
  const plan = LastResort.plan([yield* raft.summary])
  assert(typeof plan !== "string")
  yield* raft.forceMembership(plan)
}))

it.effect("a recovery reuses no ID of a lost item", () =>
  TestCluster.scenario(
    (options) => Replicated.node([Orders.layer], options),
    Effect.fn(function*(cluster) {
      assert.strictEqual(yield* cluster.node("n1").run(add), 1)
      yield* Effect.delay(cluster.node("n1").kill, "5 seconds")
      const lost = yield* Effect.delay(cluster.node("n2").run(add), "20 seconds")
      assert.isAbove(lost, 1)
      for (const id of ["n2", "n3"]) yield* cluster.node(id).kill
      yield* cluster.start("n1")
      const id = yield* cluster.node("n1").run(Effect.andThen(Effect.delay(recover, "20 seconds"), add))
      assert.isAbove(id, lost)
      yield* Effect.flatMap(cluster.node("n1").kill, cluster.start)
      assert.isAbove(yield* cluster.node("n1").run(add), id)
    })
  ).pipe(Effect.provide(Logger.layer([]))))
