import { assert, it } from "@effect/vitest"
import { Effect, Stdio } from "effect"
import { TestClock, TestConsole } from "effect/testing"
import * as Progress from "../../../src/internal/terminal/progress.ts"

it.effect("a progress message cannot send escape sequences to the terminal", () =>
  Effect.gen(function*() {
    yield* Progress.during(TestClock.adjust("2 seconds"), Effect.succeed("n1 is blocked: \u001b[2J"))
    assert.deepStrictEqual(yield* TestConsole.errorLines, ["n1 is blocked: \ufffd[2J"])
  }).pipe(Effect.provide(Stdio.layerTest({}))))
