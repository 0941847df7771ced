import { RunningClock } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Logger } from "effect"
import { QuorumBootstrap } from "../../../../src/shared/QuorumBootstrap.ts"
import * as TypedCluster from "../../../clusters/TypedCluster.ts"
import { Billing, Total } from "../../../fixtures/EditedCluster.ts"

const startingAt = (initial: number) => Billing.toLayer(initial, { Charge: (sum) => [sum, sum], Total })

it.effect("nodes with different initial states create no cluster until they are corrected", () =>
  Effect.gen(function*() {
    const cluster = yield* TypedCluster.make()
    for (const [index, id] of TypedCluster.ids.entries()) yield* cluster.start(id, startingAt(index))
    yield* Effect.sleep("10 seconds")
    for (const raft of cluster.rafts()) {
      assert.isUndefined((yield* raft.status).leader)
      assert.match((yield* raft.explain()).reasons.join(), /have different initial states.*store it with a command/)
    }
    yield* cluster.start("n2", startingAt(0))
    const billing = Context.get(yield* cluster.start("n3", startingAt(0)), Billing)
    yield* Effect.sleep("10 seconds")
    assert.strictEqual(yield* billing.Total(), 0)
  }).pipe(Effect.scoped, Effect.provide([RunningClock.layer, Logger.layer([])])))

it.effect("a member with an empty log and an edited initial state joins a running cluster", () =>
  Effect.gen(function*() {
    const cluster = yield* TypedCluster.make()
    for (const id of ["n1", "n2"]) yield* cluster.start(id, startingAt(0))
    yield* Effect.sleep("10 seconds")
    for (const raft of cluster.rafts()) yield* raft.snapshot
    yield* cluster.start("n3", startingAt(1))
    yield* Effect.sleep("10 seconds")
    for (const raft of cluster.rafts()) assert.isDefined((yield* raft.status).leader)
  }).pipe(
    Effect.scoped,
    Effect.provideService(QuorumBootstrap, true),
    Effect.provide([RunningClock.layer, Logger.layer([])])
  ))
