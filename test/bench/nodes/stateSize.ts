/** Measures the cost of a command as the state grows, on one in-memory node. Prints one JSON line per result. */
import { RaftNode } from "@effect-raft/node"
import { DateTime, Effect, Layer, Option, Schema, Stream } from "effect"
import { RaftConfig, Replicated, SortedMap } from "effect-raft"
import { measure, named, Store, upTo } from "./Store.ts"

const Put = Replicated.command({ payload: { key: Schema.Int }, success: Schema.Void })
const Events = Schema.Array(Schema.Struct({ key: Schema.Int, at: Schema.DateTimeUtcFromMillis }))
const eventOf = (key: number) => ({ key, at: DateTime.makeUnsafe(key) })

class Slides extends Replicated.Service<Slides>()("bench/Slides", { state: Events, commands: { Put }, queries: {} }) {}
class Due extends Replicated.Service<Due>()("bench/Due", {
  state: SortedMap.schema(Schema.Finite, Schema.Int),
  commands: { Put },
  queries: {}
}) {}

const slides = (size: number) =>
  Slides.toLayer(upTo(size).map(eventOf), { Put: (all, { key }) => [[...all.slice(1), eventOf(key)], undefined] })

const due = (size: number) =>
  Due.toLayer(SortedMap.fromIterable(upTo(size).map((key) => [1e9 + key, key] as const)), {
    Put: (all, { key }, { index }) => [SortedMap.set(all, 2e9 + index, key), undefined]
  }, {
    due: (all) => Option.match(SortedMap.first(all), { onNone: () => Infinity, onSome: ([time]) => time }),
    onDue: (all) => all
  })

for (const size of [3000, 30_000]) {
  const program = Effect.flatMap(
    Slides,
    ({ Put }) => measure(`sliding window of ${named(size)} records`, (key) => Put({ key }))
  )
  await Effect.runPromise(Effect.provide(program, RaftNode.layerMemory([slides(size)])))
}
for (const size of [20_000, 200_000]) {
  const program = Effect.flatMap(Due, ({ Put }) => measure(`${named(size)} scheduled times`, (key) => Put({ key })))
  await Effect.runPromise(Effect.provide(program, RaftNode.layerMemory([due(size)])))
}
for (const size of [100_000, 1_000_000]) {
  const run = (what: string, config: Partial<RaftConfig.Options>) => {
    const layer = RaftNode.layerMemory([Store.holding(size)]).pipe(Layer.provide(RaftConfig.layer(config)))
    return Effect.runPromise(
      Effect.provide(Effect.flatMap(Store, ({ Put }) => measure(what, (key) => Put({ key }))), layer)
    )
  }
  await run(`map of ${named(size)} keys`, {})
  await run(`map of ${named(size)} keys, snapshots every 100 entries`, { snapshotEntries: 100 })
}
for (const count of [500, 5000]) {
  const program = Effect.gen(function*() {
    const { Put } = yield* Store
    for (const key of upTo(count)) {
      yield* Effect.forkScoped(Stream.runDrain(Replicated.watch(Store, "Get", { key })))
    }
    yield* measure(`${named(count)} watches`, (key) => Put({ key }))
  })
  await Effect.runPromise(
    Effect.scoped(Effect.provide(program, RaftNode.layerMemory([Store.holding(count)])))
  )
}
process.exit(0)
