import { RunningClock } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger, Schema } from "effect"
import { Replicated } from "effect-raft"
import * as TypedCluster from "../../../clusters/TypedCluster.ts"

const operations = {
  commands: { Put: Replicated.command({ payload: { tag: Schema.String } }) },
  queries: { Show: Replicated.query({ success: Schema.String }) }
}

class Before extends Replicated.Service<Before>()("test/Items", { state: Schema.Struct({}), ...operations }) {
  static readonly layer = Before.toLayer({}, { Put: (state) => [state, undefined], Show: () => "none" })
}

const Item = Schema.Union(["A", "B"].map((tag) => Schema.Struct({ _tag: Schema.tagDefaultOmit(tag) })))

class After extends Replicated.Service<After>()("test/Items", {
  state: Schema.Struct({ item: Schema.optionalKey(Item) }),
  ...operations
}) {
  static readonly layer = After.toLayer(
    {},
    { Put: (_, { tag }) => [{ item: { _tag: tag } }, undefined], Show: ({ item }) => item?._tag ?? "none" }
  )
}

it.effect("the first union with an omitted tag stores no other variant while its deploy rolls out", () =>
  Effect.gen(function*() {
    const cluster = yield* TypedCluster.make()
    for (const id of TypedCluster.ids) yield* cluster.start(id, Before.layer)
    yield* Effect.sleep("5 seconds")
    const items = Context.get(yield* cluster.start("n1", After.layer), After)
    yield* cluster.lead("n1")
    assert.match(String(yield* Effect.exit(items.Put({ tag: "B" }))), /TypeError: test\/Items.*\bitem\b/)
    assert.strictEqual(yield* items.Show(), "none")
  }).pipe(Effect.scoped, Effect.provide([RunningClock.layer, Logger.layer([])])))

it.effect("a program that provides the removed `NormalizesStates` fails at its start", () =>
  Effect.gen(function*() {
    const reference = Reflect.get(Replicated, "NormalizesStates")
    assert.throws(() => Layer.succeed(reference, false), TypeError)
    const provided = Effect.suspend(() => Effect.provideService(Effect.void, reference, false))
    assert.include(String(yield* Effect.exit(provided)), "TypeError")
  }))
