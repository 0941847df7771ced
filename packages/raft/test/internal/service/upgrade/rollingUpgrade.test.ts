/** Tests a rolling upgrade of a service while clients write. */
import { RunningClock } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, HashMap, Option, Schedule, Schema } from "effect"
import * as Replicated from "effect-raft/Replicated"
import * as TypedCluster from "../../../clusters/TypedCluster.ts"
import { logged } from "../../../clusters/TypedNodes.ts"

const Euros = Schema.HashMap(Schema.String, Schema.Int)
const Order = Replicated.command({ payload: { id: Schema.String, euros: Schema.Int }, success: Schema.Int })
const Ids = Replicated.query({ success: Schema.Array(Schema.String) })

class First extends Replicated.Service<First>()("test/Orders", {
  state: Euros,
  commands: { Order },
  queries: { Ids }
}) {
  static readonly layer = First.toLayer(HashMap.empty(), {
    Order: (orders, { euros, id }) => [HashMap.set(orders, id, euros), HashMap.size(orders)],
    Ids: (orders) => [...HashMap.keys(orders)]
  })
}

/** This version stores cents and can cancel orders. An order may have a note. */
class Second extends Replicated.Service<Second>()("test/Orders", {
  state: Schema.HashMap(Schema.String, Schema.Struct({ cents: Schema.Int, note: Schema.String })),
  commands: {
    // The log still contains orders in euros, and nodes on the first version still write them.
    Order,
    OrderCents: Replicated.command({
      payload: { id: Schema.String, cents: Schema.Int, note: Schema.optionalKey(Schema.String) },
      success: Schema.Int
    }),
    Cancel: Replicated.command({ payload: { id: Schema.String }, success: Schema.Boolean })
  },
  queries: { Ids, Cents: Replicated.query({ payload: { id: Schema.String }, success: Schema.UndefinedOr(Schema.Int) }) }
}) {
  static readonly layer = Second.toLayer(
    HashMap.empty(),
    {
      Order: (orders, { euros, id }) => [
        HashMap.set(orders, id, { cents: 100 * euros, note: "" }),
        HashMap.size(orders)
      ],
      OrderCents: (orders, { cents, id, note = "" }) => [
        HashMap.set(orders, id, { cents, note }),
        HashMap.size(orders)
      ],
      Cancel: (orders, { id }) => [HashMap.remove(orders, id), HashMap.has(orders, id)],
      Ids: (orders) => [...HashMap.keys(orders)],
      Cents: (orders, { id }) => Option.getOrUndefined(HashMap.get(orders, id))?.cents
    },
    { migrations: [Replicated.migrateFrom(Euros, HashMap.map((euros) => ({ cents: 100 * euros, note: "" })))] }
  )
}

type Write = (id: string) => Effect.Effect<unknown, Replicated.RequestError>

/** Writes continuously to any node that accepts the command, and records the acknowledged IDs. */
const load = Effect.fnUntraced(
  function*(name: string, writes: ReadonlyMap<string, Write>, acknowledged: Array<string>) {
    for (let iteration = 0;; iteration++) {
      const id = `${name}-${iteration}`
      const isDone = yield* Effect.suspend(() => Effect.firstSuccessOf([...writes.values()].map((write) => write(id))))
        .pipe(
          Effect.as(true),
          Effect.catch(() => Effect.succeed(false))
        )
      if (isDone) acknowledged.push(id)
      yield* Effect.sleep(20)
    }
  }
)

describe("a service that is upgraded under load", () => {
  it.effect("keeps all acknowledged writes, and enables its new commands once all nodes have them", () => {
    const log = logged()
    return Effect.gen(function*() {
      const cluster = yield* TypedCluster.make({ snapshotEntries: 30, entriesKept: 5 })
      const writes = new Map<string, Write>()
      const acknowledged: Array<string> = []
      for (const id of TypedCluster.ids) {
        const client = Context.get(yield* cluster.start(id, First.layer), First)
        writes.set(id, (order) => client.Order({ id: order, euros: 2 }))
      }
      for (const name of ["a", "b", "c"]) yield* Effect.forkScoped(load(name, writes, acknowledged))
      yield* Effect.sleep("1 second")

      let client: Second["Service"] | undefined
      for (const id of TypedCluster.ids) {
        writes.delete(id)
        const before = acknowledged.length
        const upgraded = Context.get(yield* cluster.start(id, Second.layer), Second)
        writes.set(id, (order) => upgraded.Order({ id: order, euros: 2 }))
        yield* Effect.sleep("1 second")
        assert.isAbove(acknowledged.length, before, `after the upgrade of ${id}`)
        client = upgraded
      }
      yield* cluster.lead("n3")
      const last = client ?? assert.fail()
      const withRetries = Effect.retry({ schedule: Schedule.spaced("1 second"), times: 10 })
      yield* withRetries(last.OrderCents({ id: "last", cents: 250, note: "new" }))
      const [cancelled = ""] = acknowledged
      assert.isTrue(yield* withRetries(last.Cancel({ id: cancelled })))

      assert.strictEqual(yield* last.Cents({ id: "last" }), 250)
      assert.strictEqual(yield* last.Cents({ id: acknowledged[1] ?? "" }), 200)
      const expected = acknowledged.slice(1)
      for (const raft of cluster.rafts()) {
        const ids = yield* raft.read({ tag: "Ids", payload: {} })
        const found = new Set(Array.isArray(ids) ? ids : [])
        assert.deepStrictEqual(expected.filter((id) => !found.has(id)), [])
        assert.isFalse(found.has(cancelled))
        assert.isAbove((yield* raft.status).snapshot, 0)
      }
      assert.deepStrictEqual(log.lines, [])
    }).pipe(Effect.provide([log.layer, RunningClock.layer]), Effect.scoped)
  })
})
