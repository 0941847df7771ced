/**
 * Runs three counter nodes in one process, on in-memory storage and an in-memory network.
 *
 * Every node accepts commands, and all three converge on the same total. With `RaftNode.layerFiles` and
 * `RaftNode.layerTcp()` instead, a node stores its log in `directory`, and the members' addresses are those of TCP.
 */
import { RaftNode } from "@effect-raft/node"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Console, Context, Effect, Layer, Random, Schedule } from "effect"
import * as Logging from "effect-raft/Logging"
import * as MemoryNetwork from "effect-raft/MemoryNetwork"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import * as Raft from "effect-raft/Raft"
import { Counter } from "./Counter.ts"
import * as CounterNode from "./CounterNode.ts"

const ids = ["n1", "n2", "n3"]
const members = ids.map((id) => ({ id, address: id }))

/** Starts a node with its own storage, on the shared network. */
const node = (id: string) =>
  CounterNode.layer.pipe(
    Layer.provide([MemoryStorage.layer, MemoryNetwork.layerTransport]),
    Layer.provide(RaftNode.layerSettings({ id, members, directory: `data/counter-${id}` })),
    Layer.build,
    Effect.map((services) => Context.get(services, Counter))
  )

const program = Effect.gen(function*() {
  // The nodes start together, because each waits for a quorum.
  const nodes = yield* Effect.forEach(ids, node, { concurrency: "unbounded" })
  for (const amount of [1, 2, 3, 4]) {
    const counter = yield* Random.choice(nodes)
    yield* Console.log(`adding ${amount} makes ${yield* counter.Add({ amount })}`)
  }
  const agreed = nodes.map((counter) =>
    Effect.repeat(counter.Total({}, { consistency: "stale" }), {
      schedule: Schedule.spaced("20 millis"),
      until: (total) => total === 10
    })
  )
  yield* Console.log(`${ids.join(", ")} report: ${(yield* Effect.all(agreed)).join(", ")}`)
})

program.pipe(
  Effect.provide([MemoryNetwork.layer(), Logging.layerConfig({ level: "Warn" })]),
  Effect.scoped,
  NodeRuntime.runMain({ teardown: Raft.teardown })
)
