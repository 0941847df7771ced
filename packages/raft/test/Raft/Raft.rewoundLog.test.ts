/** Tests the change streams and the outbox IDs of nodes whose volumes are put back to older copies. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Layer, Logger, Option, Schema, Stream } from "effect"
import { MemoryStorage, Outbox, Raft, Replicated } from "effect-raft"
import { Storage } from "effect-raft/Storage"
import { Transport } from "effect-raft/Transport"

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

type Cluster = TestCluster.ScenarioCluster<Orders>

/** `restart` restarts all nodes. With `"older"`, they get the volumes that they had after the first command. */
const scenario = <E>(
  nodes: number,
  program: (cluster: Cluster, restart: (volumes?: "older") => Effect.Effect<void>) => Effect.Effect<void, E>
) => {
  const volumes = new Map<string, MemoryStorage.MemoryDisk>()
  const node = (options: Raft.Options) => {
    const disk = volumes.getOrInsertComputed(options.id, MemoryStorage.makeDisk)
    return Layer.provide(Orders.layer(options), Layer.effect(Storage, MemoryStorage.make(disk)))
  }
  return TestCluster.scenario(
    node,
    Effect.fn(function*(cluster) {
      assert.strictEqual(yield* cluster.leader.run(add), 1)
      yield* Effect.sleep("5 seconds")
      const copies = [...volumes].map(([id, disk]): [string, MemoryStorage.MemoryDisk] => [id, {
        ...disk,
        slabs: [...disk.slabs],
        files: new Map(disk.files),
        scratch: undefined,
        isOpen: false
      }])
      const restart = Effect.fnUntraced(function*(which?: "older") {
        for (const [id, disk] of volumes) {
          yield* cluster.node(id).kill
          MemoryStorage.letGo(disk)
        }
        if (which === "older") { for (const [id, copy] of copies) volumes.set(id, copy) }
        for (const [id] of copies) yield* cluster.start(id)
      })
      yield* program(cluster, restart)
    }),
    { nodes, startDate: "2027-01-01" }
  ).pipe(Effect.provide(Logger.layer([])))
}

/** Applies ten commands, and returns the cursor of the last one. */
const advance = Effect.gen(function*() {
  const ids = yield* Effect.replicateEffect(add, 10)
  const changes = Stream.takeUntil(
    Replicated.changes(Orders),
    (each) => each._tag === "Applied" && each.reply === ids.at(-1)
  )
  return Option.getOrThrow(yield* Stream.runLast(changes)).at
})

const firstAfter = (after: Replicated.Cursor) =>
  Stream.runHead(Replicated.changes(Orders, { after })).pipe(
    Effect.map((change): string => Option.getOrThrow(change)._tag),
    Effect.timeoutOrElse({ duration: "20 seconds", orElse: () => Effect.succeed("nothing") })
  )

it.effect.each([1, 3])(
  "the outbox of %i nodes reuses no ID",
  (nodes) =>
    scenario(
      nodes,
      Effect.fn(function*(cluster, restart) {
        const ids = [yield* cluster.leader.run(add)]
        for (const volumes of [undefined, "older"] as const) {
          yield* restart(volumes)
          ids.push(yield* cluster.leader.run(add), yield* cluster.leader.run(add))
        }
        const [first, second = 0, , third = 0] = ids
        assert.deepStrictEqual(ids, [2, second, second + 1, third, third + 1])
        assert.isAbove(second, first ?? 0)
        assert.isAbove(third, second + 1)
      })
    )
)

/** The first change after a cursor on each member, and for a client of each member. */
const firstEverywhere = Effect.fnUntraced(function*(cluster: Cluster, nodes: number, cursor: Replicated.Cursor) {
  const transport = Layer.succeed(Transport, { join: cluster.network.join })
  const streams = ["n1", "n2", "n3"].slice(0, nodes).flatMap((id) => {
    const client = Layer.provide(Replicated.client([Orders], { members: [{ id, address: id }] }), transport)
    return [cluster.node(id).run(firstAfter(cursor)), Effect.provide(firstAfter(cursor), client)]
  })
  return [...new Set(yield* Effect.all(streams, { concurrency: "unbounded" }))]
})

it.effect.each([
  { nodes: 1, restarts: 0, commands: 0 },
  { nodes: 1, restarts: 3, commands: 0 },
  { nodes: 1, restarts: 1, commands: 30 },
  { nodes: 3, restarts: 1, commands: 0 },
  { nodes: 3, restarts: 3, commands: 0 },
  { nodes: 3, restarts: 1, commands: 30 },
  { nodes: 3, restarts: 3, commands: 30 }
])(
  "$nodes nodes answer Missed to a cursor from $restarts terms after the copy, after $commands new commands",
  ({ commands, nodes, restarts }) =>
    scenario(
      nodes,
      Effect.fn(function*(cluster, restart) {
        for (let count = 0; count < restarts; count++) yield* Effect.andThen(restart(), cluster.leader.run(add))
        const cursor = yield* cluster.leader.run(advance)
        assert.deepStrictEqual(yield* firstEverywhere(cluster, nodes, cursor), ["nothing"])
        yield* restart("older")
        yield* cluster.leader.run(Effect.replicateEffect(add, commands))
        assert.deepStrictEqual(yield* firstEverywhere(cluster, nodes, cursor), ["Missed"])
        // Only the mark tells a repeated term from the lost one.
        if (commands > 0 && restarts === 1) return
        const { index, origin, term } = cursor
        assert.deepStrictEqual(yield* firstEverywhere(cluster, nodes, { origin, term, index }), ["Missed"])
      })
    )
)

it.effect("a correct cursor resumes on every member after restarts, with or without its mark", () =>
  scenario(
    3,
    Effect.fn(function*(cluster, restart) {
      const { mark, ...cursor } = yield* cluster.leader.run(advance)
      assert(mark !== undefined)
      for (let count = 0; count < 2; count++) yield* Effect.andThen(restart(), cluster.leader.run(add))
      for (const after of [cursor, { ...cursor, mark }]) {
        assert.deepStrictEqual(yield* firstEverywhere(cluster, 3, after), ["Applied"])
      }
    })
  ))

it.effect("a partitioned leader waits for a cursor from its successor", () =>
  scenario(
    3,
    Effect.fn(function*(cluster) {
      const { id } = yield* cluster.leader.run(Raft.Raft.use(({ status }) => status))
      yield* cluster.node(id).isolate
      const other = cluster.node(id === "n1" ? "n2" : "n1")
      yield* Effect.sleep("10 seconds")
      const cursor = yield* other.run(advance)
      const first = yield* Effect.forkChild(cluster.node(id).run(firstAfter(cursor)))
      yield* Effect.delay(other.run(add), "10 seconds")
      yield* cluster.network.heal
      assert.strictEqual(yield* Fiber.join(first), "Applied")
    })
  ))
