/** Tests the remote clients of a scenario, and what a node's `allows` learns about them. */
import { TestCluster } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { Locks, Outbox, Replicated } from "effect-raft"

const Mails = Outbox.schema(Schema.String)

class Orders extends Replicated.Service<Orders>()("test/Orders", {
  state: Schema.Struct({ mails: Mails }),
  commands: { Place: Replicated.command({ payload: { to: Schema.String } }) },
  queries: {}
}) {
  static readonly layer = Orders.toLayer(
    { mails: Outbox.empty(Mails) },
    { Place: ({ mails }, { to }) => [{ mails: Outbox.add(mails, to) }, undefined] }
  )
}

const nodeWith = (allows: Replicated.Allowed) => (options: Parameters<typeof Orders.layer>[0]) =>
  Replicated.node([Orders.layer, Locks.layer], { ...options, allows })

const place = Orders.use((orders) => orders.Place({ to: "ann" }))

it.effect("gives `allows` the caller of each client, also after a failover", () => {
  const callers: Array<ReadonlyArray<string> | undefined> = []
  const node = nodeWith(({ caller }) => callers.push(caller?.names) > 0)
  return TestCluster.scenario(node, (cluster) =>
    Effect.gen(function*() {
      yield* Effect.provide(place, cluster.client([Orders]))
      yield* Effect.provide(place, cluster.client([Orders], { caller: "ann" }))
      assert.deepStrictEqual(callers.splice(0), [undefined, ["ann"]])
      yield* cluster.leader.kill
      yield* Effect.provide(place, cluster.client([Orders], { caller: ["bob", "cay"], requestTimeout: "1 minute" }))
      assert.deepStrictEqual(new Set(callers.map(String)), new Set(["bob,cay"]))
    }))
})

it.effect("runs a queue only in the worker whose caller is allowed", () => {
  const node = nodeWith(({ caller, name }) =>
    name === Outbox.permission(Orders, "mails") && caller?.names.includes("mailer") === true
  )
  const senders: Array<string> = []
  return TestCluster.scenario(node, (cluster) =>
    Effect.gen(function*() {
      const work = (caller: string) =>
        Outbox.layer({ service: Orders, queue: "mails", execute: () => Effect.sync(() => senders.push(caller)) }).pipe(
          Layer.provide(cluster.client([Orders, Locks.Locks], { caller })),
          Layer.launch,
          Effect.forkChild,
          Effect.andThen(Effect.sleep("30 seconds"))
        )
      yield* cluster.leader.run(place)
      yield* work("ann")
      assert.deepStrictEqual(senders, [])
      yield* work("mailer")
      assert.deepStrictEqual(senders, ["mailer"])
    }))
})
