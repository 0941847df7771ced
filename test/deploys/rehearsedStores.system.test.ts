/** Tests a rehearsal on the data of a node that also hosts the stores. */
import { RaftNode, Rehearsal } from "@effect-raft/node"
import * as Stores from "@effect-raft/stores"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Logger, Schema } from "effect"
import { MemoryNetwork, Raft, RaftConfig } from "effect-raft"
import { PersistedQueue } from "effect/persistence"
import { Counter } from "../../examples/counter/src/Counter.ts"
import { temporaryDirectory } from "../fixtures/temporaryDirectory.ts"

const transport = Layer.provide(MemoryNetwork.layerTransport, MemoryNetwork.layer())
const edited = Counter.toLayer(0, { Add: (total) => [total + 1, total + 1], Total: (total) => total })

const traffic = Effect.gen(function*() {
  const queue = yield* PersistedQueue.make({ name: "mails", schema: Schema.String })
  yield* queue.offer("a mail")
  yield* (yield* Counter).Add({ amount: 2 })
})

it.live.each(["first", "last"])(
  "finds an edit with or without the stores, which the node lists %s",
  (place) =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const kindsOf = (before: Rehearsal.Services, after: Rehearsal.Services) =>
        Effect.map(Rehearsal.run(before, after, { directory }), ({ problems }) => problems.map(({ kind }) => kind))
      const [first, last] = [[...Stores.services, Counter.layer], [Counter.layer, ...Stores.services]] as const
      const all = place === "first" ? first : last
      const round = Effect.gen(function*() {
        yield* traffic
        assert.deepStrictEqual(yield* kindsOf(all, all), [])
        assert.deepStrictEqual(yield* kindsOf(Counter.layer, Counter.layer), [])
        assert.deepStrictEqual(yield* kindsOf(Counter.layer, edited), ["UndeclaredEdit"])
        assert.include(yield* kindsOf(all, Counter.layer), "Incompatible")
      })
      const options = { directory, transport, exitOnFatal: false }
      const app = PersistedQueue.layer.pipe(
        Layer.provide(Stores.layerStores()),
        Layer.provideMerge(place === "first" ? RaftNode.layer(first, options) : RaftNode.layer(last, options)),
        Layer.provide([RaftConfig.layer({ requestTimeout: 60_000 }), Logger.layer([])])
      )
      yield* Effect.provide(Effect.all([round, Raft.Raft.use((raft) => raft.snapshot), round]), app)
    })
)
