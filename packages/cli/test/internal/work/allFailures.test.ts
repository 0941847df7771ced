import { assert, it } from "@effect/vitest"
import { Deferred, Effect, Fiber, Layer, Stdio } from "effect"
import { TestConsole, TestTerminal } from "effect/testing"
import { Failure } from "../../../src/internal/terminal/failure.ts"
import * as AllFailures from "../../../src/internal/work/allFailures.ts"
import type { Selection } from "../../../src/internal/work/source.ts"

const selectionOf = (apply: Selection["apply"]): Selection => ({ kind: "queue", count: 3, apply })

const deleteAll = (apply: Selection["apply"], typed?: string) =>
  Effect.andThen(
    TestTerminal.inputText(`${typed}\n`),
    AllFailures.change([selectionOf(apply)], { action: "delete", name: "mail", json: false, asks: true }, [])
  ).pipe(
    Effect.provide(Layer.merge(
      TestTerminal.layer(),
      Stdio.layerTest({ stdinIsTerminal: Effect.succeed(typed !== undefined) })
    ))
  )

it.effect.each([undefined, "", "yes", "2"])(
  "nothing is deleted after the answer %s",
  (typed) =>
    Effect.gen(function*() {
      const failure = yield* Effect.flip(deleteAll(() => Effect.die("it must not delete"), typed))
      assert.strictEqual(failure.code, 2)
    })
)

it.effect("an interruption reports how far the command has come", () =>
  Effect.gen(function*() {
    const started = yield* Deferred.make<void>()
    const apply: Selection["apply"] = (_, onBatch) =>
      Effect.all([Effect.sync(() => onBatch(2)), Deferred.succeed(started, undefined), Effect.never])
    const fiber = yield* Effect.forkChild(deleteAll(apply, "3"))
    yield* Effect.andThen(Deferred.await(started), Fiber.interrupt(fiber))
    assert.deepStrictEqual(yield* TestConsole.logLines, ["Deleted 2 of 3 failures of mail."])
    assert.match(`${(yield* TestConsole.errorLines).at(-1)}`, /^Interrupted\..* again for the rest/)
  }))

it.effect.each([0, 2])("a refusal fails the command after %i deletions", (count) =>
  Effect.gen(function*() {
    const failure = yield* Effect.flip(deleteAll((_, onBatch) => Effect.sync(() => onBatch(count, ["it runs"])), "3"))
    assert.deepStrictEqual(failure, new Failure({ code: count === 0 ? 2 : 1, sentence: "it runs" }))
  }))
