/** Tests that no kind of background work sees the `AsyncLocalStorage` of the request that starts or wakes it. */
import { RaftNode } from "@effect-raft/node"
import * as Stores from "@effect-raft/stores"
import { assert, it } from "@effect/vitest"
import { Cron, Effect, Layer, ManagedRuntime, Schema } from "effect"
import { Outbox, QueueWorker, Replicated, ReplicatedCron } from "effect-raft"
import { PersistedQueue } from "effect/persistence"
import { TestClock } from "effect/testing"
import { AsyncLocalStorage } from "node:async_hooks"

class Mails extends Replicated.Service<Mails>()("test/Mails", {
  state: Schema.Array(Schema.String),
  commands: { Add: Replicated.command({ payload: { to: Schema.String } }), Sent: Replicated.command({}) },
  queries: { Next: Replicated.query({ success: Schema.NullOr(Schema.String) }) }
}) {
  static readonly layer = Mails.toLayer([], {
    Add: (mails, { to }) => [[...mails, to], undefined],
    Sent: (mails) => [mails.slice(1), undefined],
    Next: (mails) => mails[0] ?? null
  })
}

const tenant = new AsyncLocalStorage<string>()
const queue = PersistedQueue.make({ name: "invoices", schema: Schema.String })

const node = Stores.layerQueues().pipe(
  Layer.provide(Stores.layerStores()),
  Layer.provideMerge(RaftNode.layerMemory([Mails.layer, ...Stores.services])),
  Layer.provideMerge(TestClock.layer())
)

const request = (name: string) =>
  Effect.all([
    Effect.flatMap(queue, (invoices) => invoices.offer(name)),
    Mails.use((mails) => mails.Add({ to: name })),
    Effect.replicateEffect(TestClock.adjust(100), 30)
  ])

it("workers see neither a request's storage nor that of an earlier run", async () => {
  const seen = new Set<string>()
  const note = (kind: string) => void seen.add(`${kind} as ${tenant.getStore()}`)
  const handler = (kind: string) => () =>
    Effect.sync(() => {
      note(kind)
      tenant.enterWith("an earlier run")
    })
  const workers = Layer.mergeAll(
    QueueWorker.make({ queue, execute: handler("job") }),
    ReplicatedCron.make({ name: "report", cron: Cron.parseUnsafe("* * * * * *"), execute: handler("cron") }),
    Outbox.make({
      name: "mails",
      next: Replicated.watch(Mails, "Next"),
      execute: handler("item"),
      done: () => Effect.andThen(Effect.sync(() => note("done")), Mails.use((mails) => mails.Sent()))
    })
  )
  await using runtime = ManagedRuntime.make(Layer.provideMerge(workers, node))
  for (const name of ["red", "green", "blue"]) await tenant.run(name, () => runtime.runPromise(request(name)))
  assert.sameMembers([...seen], ["job", "cron", "item", "done"].map((kind) => `${kind} as undefined`))
})

it("a loop in a layer of RaftNode.runtime sees no request's storage, and the request keeps its own", async () => {
  const seen: Array<string | undefined> = []
  const take = Effect.flatMap(queue, (invoices) => invoices.take(() => Effect.sync(() => seen.push(tenant.getStore()))))
  const loop = Layer.effectDiscard(Effect.forkScoped(Effect.forever(take)))
  await using runtime = RaftNode.runtime("tenants", Layer.provideMerge(loop, node))
  for (const name of ["red", "green"]) {
    const own = await tenant.run(name, () => runtime.runPromise(Effect.map(request(name), () => tenant.getStore())))
    assert.strictEqual(own, name)
  }
  assert.deepStrictEqual(seen, [undefined, undefined])
})
