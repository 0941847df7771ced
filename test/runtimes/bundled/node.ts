/** A single-node application that `browser.system.test.ts` bundles. */
import { Effect, Layer, Schema } from "effect"
import { MemoryNetwork, MemoryStorage, Replicated } from "effect-raft"

class Counter extends Replicated.Service<Counter>()("Counter", {
  state: Schema.Int,
  commands: { Add: Replicated.command({ payload: { by: Schema.Int }, success: Schema.Int }) },
  queries: {}
}) {
  static readonly layer = Counter.toLayer(0, { Add: (total, { by }) => [total + by, total + by] })
}

const node = Counter.layer({ id: "n1", bootstrap: { members: [{ id: "n1", address: "" }] } }).pipe(
  Layer.provide(MemoryStorage.layer),
  Layer.provide(MemoryNetwork.layerTransport),
  Layer.provide(MemoryNetwork.layer())
)

/** Starts the node and runs one command. */
export const run = (): Promise<number> =>
  Effect.runPromise(Effect.provide(Effect.flatMap(Counter, (counter) => counter.Add({ by: 3 })), node))
