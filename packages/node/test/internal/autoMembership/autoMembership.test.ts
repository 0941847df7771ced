/** What the loops of automatic membership report, on an in-memory network. */
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Logger } from "effect"
import { MemoryNetwork, MemoryStorage, Raft } from "effect-raft"
import { TestClock } from "effect/testing"
import * as AutoMembership from "../../../src/internal/autoMembership/autoMembership.ts"
import * as Startup from "../../../src/internal/startup.ts"

const members = ["n1", "n2", "n3"].map((name) => ({ id: `${name}-0000000a`, address: `${name}:1` }))

/** The log of a voter whose two peers are stopped. */
const logOf = Effect.fnUntraced(function*(wrap: (raft: Raft.Raft["Service"]) => Raft.Raft["Service"] = (raft) => raft) {
  const lines: Array<string> = []
  const network = Layer.succeed(MemoryNetwork.MemoryNetwork, MemoryNetwork.make({ delay: [1, 1] }))
  const transport = yield* Layer.build(Layer.provide(MemoryNetwork.layerTransport, network))
  yield* Startup.layer([], {
    node: { id: "n1-0000000a", bootstrap: { members } },
    migrate: undefined as Effect.Effect<void> | undefined,
    layers: Layer.merge(MemoryStorage.layer, Layer.succeedContext(transport)),
    join: AutoMembership.start({ peers: [], cluster: undefined, electionTimeout: 500 }).pipe(
      Effect.updateService(Raft.Raft, wrap),
      Effect.provideContext(transport)
    )
  }).pipe(
    Layer.provide(Logger.layer([Logger.make(({ message }) => lines.push(`${message}`))])),
    Layer.build,
    Effect.forkScoped
  )
  yield* TestClock.adjust("40 seconds")
  return lines
})

it.effect("does not say that a voter without a quorum is waiting to join", () =>
  Effect.gen(function*() {
    const line = (yield* logOf()).findLast((line) => line.includes("needs a quorum of")) ?? ""
    assert.include(line, "is not ready: no peer has a leader")
  }))

it.effect("logs a defect in a loop, and restarts the loop", () =>
  Effect.gen(function*() {
    const lines = yield* logOf((raft) => ({ ...raft, summary: Effect.die("broken") }))
    assert.isAbove(lines.filter((line) => line.includes("failed while joining")).length, 1)
  }))
