import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Layer, Schema, Stream } from "effect"
import { ClusterSchema, Entity } from "effect/cluster"
import { Rpc } from "effect/rpc"
import * as TestRunner from "../../TestRunner.ts"

const Text = Entity.make("Text", [
  Rpc.make("Repeat", { payload: { text: Schema.String, times: Schema.Int }, success: Schema.String })
]).annotateRpcs(ClusterSchema.Persisted, true)

const texts = Text.toLayer({ Repeat: ({ payload }) => Effect.succeed(payload.text.repeat(payload.times)) })

const Report = Entity.make("Report", [
  Rpc.make("Write", { success: Schema.String }).annotate(ClusterSchema.WithTransaction, true),
  Rpc.make("Read", { success: Schema.String, stream: true }),
  Rpc.make("Ask", { success: Schema.String })
]).annotateRpcs(ClusterSchema.Persisted, true)
const large = "x".repeat(5_000_000)
const written: Array<string> = []
const reports = Report.toLayer({
  Write: () =>
    Effect.sync(() => {
      written.push(large)
      return large
    }),
  Read: () => Stream.rechunk(Stream.make("short", large, "never read"), 1),
  Ask: () => Effect.succeed("well")
})

describe("an entity", () => {
  it.effect("whose reply is too large for the log returns a defect immediately, and keeps working", () =>
    Effect.gen(function*() {
      const text = (yield* Text.client)("a")
      const large = yield* Effect.timeout(Effect.exit(text.Repeat({ text: "x", times: 5_000_000 })), "1 second")
      assert.isTrue(Exit.isFailure(large))
      assert.include(String(large), "the reply cannot be stored")
      assert.strictEqual(yield* text.Repeat({ text: "x", times: 3 }), "xxx")
    }).pipe(Effect.provide(Layer.provideMerge(texts, TestRunner.layer()))))

  it.effect("does not receive a request that is too large for the log", () =>
    Effect.gen(function*() {
      const text = (yield* Text.client)("a")
      const error = yield* Effect.flip(text.Repeat({ text: "x".repeat(5_000_000), times: 1 }))
      assert.strictEqual(error._tag, "PersistenceError")
      assert.strictEqual(yield* text.Repeat({ text: "x", times: 3 }), "xxx")
    }).pipe(Effect.provide(Layer.provideMerge(texts, TestRunner.layer()))))

  it.effect("replies once if an oversized reply belongs to a transaction", () =>
    Effect.gen(function*() {
      const report = (yield* Report.client)("a")
      assert.include(String(yield* Effect.exit(report.Write())), "the reply cannot be stored")
      yield* Effect.sleep("1 minute")
      assert.lengthOf(written, 1)
    }).pipe(Effect.provide(Layer.provideMerge(reports, TestRunner.layer()))))

  it.effect("ends a stream at an oversized chunk, and keeps working", () =>
    Effect.gen(function*() {
      const report = (yield* Report.client)("a")
      const read: Array<string> = []
      const exit = yield* Effect.exit(Stream.runForEach(report.Read(), (text) => Effect.sync(() => read.push(text))))
      assert.include(String(exit), "the reply cannot be stored")
      assert.deepStrictEqual(read, ["short"])
      assert.strictEqual(yield* report.Ask(), "well")
    }).pipe(Effect.provide(Layer.provideMerge(reports, TestRunner.layer()))))
})
