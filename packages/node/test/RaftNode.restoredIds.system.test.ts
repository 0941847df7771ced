/** The IDs of an outbox's items, through real backups and restores. */
import { RaftNode } from "@effect-raft/node"
import { Backup, Restoration } from "@effect-raft/storage"
import { assert, it } from "@effect/vitest"
import { ConfigProvider, Effect, Layer, Schema, Stream } from "effect"
import { Outbox, Raft, RaftConfig, Replicated } from "effect-raft"
import { join } from "node:path"
import { busyMachine } from "../../../test/fixtures/busyMachine.ts"
import { freePorts } from "../../../test/fixtures/freePorts.ts"
import { temporaryDirectory } from "../../../test/fixtures/temporaryDirectory.ts"

const Mails = Outbox.schema(Schema.String)

class Orders extends Replicated.Service<Orders>()("test/Orders", {
  state: Schema.Struct({ mails: Mails }),
  commands: { Add: Replicated.command({ payload: { text: Schema.String }, success: Schema.Int }) },
  queries: { Pending: Replicated.query({ success: Schema.Int }) }
}) {}

const nodeOf = (directory: string, env: Record<string, string>, { time }: Variant) => {
  const service = Orders.toLayer(
    { mails: Outbox.empty(Mails) },
    {
      Add: (state, { text }) => {
        const mails = Outbox.add(state.mails, text)
        return [{ mails }, mails.lastId]
      },
      Pending: ({ mails }) => Outbox.counts(mails).pending
    },
    time === undefined ? {} : { time }
  )
  return Layer.provide(RaftNode.layer([service], { directory, exitOnFatal: false }), [
    RaftConfig.layer(busyMachine),
    ConfigProvider.layer(ConfigProvider.fromEnvRecord(env))
  ])
}

interface Variant {
  readonly time?: "date"
  readonly size: number
}

const add = (text: string) => Orders.use((orders) => orders.Add({ text }))

/** Runs a worker until the queue is empty, and returns the ID that it has received with each item. */
const deliver = Effect.suspend(() => {
  const ids: Record<string, number> = {}
  const execute = (text: string, { id }: { readonly id: number }) => Effect.sync(() => void (ids[text] = id))
  return Replicated.watch(Orders, "Pending").pipe(
    Stream.takeUntil((count) => count === 0),
    Stream.runDrain,
    Effect.provide(Outbox.layer({ service: Orders, queue: "mails", execute, lease: "1 second" })),
    Effect.as(ids)
  )
})

const variants: ReadonlyArray<Variant> = [{ size: 2 }, { time: "date", size: 1 }]

it.live.each(variants)(
  "a restore keeps the IDs of pending items, and reuses none: %j",
  (variant) =>
    Effect.gen(function*() {
      const [ports, root] = yield* Effect.all([freePorts(variant.size), temporaryDirectory])
      const members = ports.map((port, at) => ({ id: `n${at + 1}`, address: `127.0.0.1:${port}` }))
      const [directory, file] = [join(root, "first"), join(root, "backup")]
      const original = nodeOf(directory, { RAFT_TCP_LISTEN: `127.0.0.1:${ports[0]}` }, variant)
      const [first, , pending, atLeast] = yield* Effect.provide(
        Effect.all([add("first"), deliver, add("pending"), Raft.Raft.use((raft) => raft.snapshot)]),
        original
      )
      assert.strictEqual(first, 1)
      yield* Backup.make({ directory, file, atLeast })
      const [lost, seen] = yield* Effect.provide(Effect.all([add("lost"), deliver]), original)
      assert.deepStrictEqual(seen, { pending, lost })
      assert.isAbove(lost, pending)

      let highest = lost
      for (const restoration of [1, 2]) {
        const backup = yield* Backup.open(file)
        const nodes = yield* Effect.forEach(
          members,
          Effect.fn(function*({ address, id }) {
            const target = join(root, `${restoration}-${id}`)
            const plan = yield* Restoration.plan(backup.description, { name: "restored", members, restoration }, id)
            yield* Restoration.inDirectory(backup, plan, target)
            const env = {
              RAFT_ID: id,
              RAFT_CLUSTER: "restored",
              RAFT_TCP_LISTEN: address,
              RAFT_TCP_SECRET: "s".repeat(32)
            }
            return nodeOf(target, env, variant)
          })
        )
        const run = <A, E>(program: Effect.Effect<A, E, Layer.Success<typeof original>>) =>
          Effect.scoped(Effect.flatMap(
            Effect.forEach(nodes, (node) => Layer.build(Layer.fresh(node)), { concurrency: "unbounded" }),
            (contexts) => Effect.forEach(contexts, (context) => Effect.provideContext(program, context))
          ))
        const ids = yield* run(add("new"))
        const [id = 0] = ids
        assert.isAbove(id, highest)
        assert.deepStrictEqual(ids, members.map((_, at) => id + at))
        // The restart replays the restored cluster's log.
        const [delivered] = yield* run(deliver)
        highest = Math.max(...ids)
        assert.deepStrictEqual(delivered, { pending, new: highest })
      }
    })
)
