import { assert, it } from "@effect/vitest"
import { Context, Effect, Fiber, Layer, Random, Schema } from "effect"
import * as MemoryNetwork from "effect-raft/MemoryNetwork"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import { Raft } from "effect-raft/Raft"
import { Unknown } from "effect-raft/RaftError"
import * as Replicated from "effect-raft/Replicated"
import { TestClock } from "effect/testing"
import { settle } from "../../../../../../test/fixtures/VirtualTime.ts"
import { maxSessions } from "../../../../src/internal/commands/sessions/sessionTable.ts"
import { type Endpoints, failureOf } from "../../../../src/internal/remote/client/failover.ts"
import * as Client from "../../../../src/internal/remote/client/remoteClient.ts"
import { speaks } from "../../../../src/internal/remote/protocol/clientMessages.ts"
import * as Registry from "../../../../src/internal/service/definition/registry.ts"

class Counter extends Replicated.Service<Counter>()("app/Counter", {
  state: Schema.Int,
  commands: { Add: Replicated.command({ payload: { amount: Schema.Int }, success: Schema.Int }) },
  queries: { Total: Replicated.query({ success: Schema.Int }) }
}) {
  static readonly layer = Counter.toLayer(0, {
    Add: (total, { amount }) => [total + amount, total + amount],
    Total: (total) => total
  })
}

it.effect("a retried command is applied only once, even if other clients have evicted its session", () =>
  Effect.gen(function*() {
    const node = Counter.layer({ id: "n1", bootstrap: { members: [{ id: "n1", address: "" }] } }).pipe(
      Layer.provide(MemoryStorage.layer),
      Layer.provide(MemoryNetwork.layerTransport),
      Layer.provide(MemoryNetwork.layer())
    )
    const services = yield* Layer.build(node)
    yield* TestClock.adjust("2 seconds")
    const respond = (request: string) =>
      Effect.provideService(
        Replicated.handleRequest(request, { allows: () => true }),
        Raft,
        Context.get(services, Raft)
      )
    // The reply to the first command is lost, and then the client is partitioned.
    const network = { isPartitioned: false }
    const lost = failureOf("n1", "Absent", "the connection was closed", false)
    const send: Endpoints["request"] = (_, request, { onSend }) =>
      Effect.suspend((): ReturnType<Endpoints["request"]> => {
        if (network.isPartitioned) return Effect.succeed(lost)
        onSend()
        return Effect.map(respond(request), (response) => {
          network.isPartitioned = request.includes("Add")
          return network.isPartitioned ? lost : response
        })
      })
    const client = (yield* Client.make({ members: () => ["n1"], request: send }, 60_000))(Registry.find(Counter))
    const add = client["Add"]?.({ amount: 5 }) ?? assert.fail("there is no such command")
    const pending = yield* Effect.forkChild(Effect.flip(add), { startImmediately: true })
    for (let iteration = 0; !network.isPartitioned && iteration < 5000; iteration++) yield* TestClock.adjust(1)
    const { Total } = Context.get(services, Counter)
    assert.strictEqual(yield* settle(Total()), 5)

    const open = (client: number) => {
      const key = client.toString(16).padStart(16, "1")
      return respond(JSON.stringify({ do: [], key, first: 1, wait: 10_000, speaks }))
    }
    for (let first = 0; first <= maxSessions; first += 4096) {
      const clients = Array.from({ length: 4096 }, (_, i) => open(first + i))
      yield* settle(Effect.all(clients, { concurrency: "unbounded", discard: true }))
    }
    network.isPartitioned = false
    yield* TestClock.adjust("10 seconds")

    assert.instanceOf(yield* settle(Fiber.join(pending)), Unknown)
    assert.strictEqual(yield* settle(Total()), 5)
  }).pipe(Random.withSeed("many clients")))
