/** Tests what becomes of the output when nobody can read it, and of text that a terminal would obey. */
import { assert, describe, it } from "@effect/vitest"
import { Console, Effect, Fiber } from "effect"
import { spawnSync } from "node:child_process"
import { existsSync, openSync } from "node:fs"
import { programOf } from "../../../test/programs.ts"
import * as Output from "../src/internal/terminal/output.ts"

const main = programOf("effect-raft")

describe("the output of a command", () => {
  it.skipIf(!existsSync("/dev/full"))("is an error if it cannot be written", () => {
    const full = openSync("/dev/full", "w")
    const { status, stderr } = spawnSync(process.execPath, [main, "--help"], { stdio: ["ignore", full, "pipe"] })
    assert.strictEqual(status, 1)
    assert.match(String(stderr), /the output could not be written: ENOSPC/)
  })

  it.effect("has no text that a terminal would obey", () =>
    Effect.gen(function*() {
      const lines: Array<unknown> = []
      const log = (...words: ReadonlyArray<unknown>) => void lines.push(...words)
      const console = { ...globalThis.console, log, error: log }
      yield* Effect.provideService(
        Effect.all([Output.say("\u001b[31mred"), Output.complain("a\u0007b"), Output.print(false, "\u009b1m", {})]),
        Console.Console,
        console
      )
      assert.deepStrictEqual(lines, ["\ufffd[31mred", "a\ufffdb", "\ufffd1m"])
    }))

  it.effect("ends a command that goes on by itself once nobody reads it", () =>
    Effect.gen(function*() {
      const fiber = yield* Effect.forkChild(Output.readerIsGone, { startImmediately: true })
      assert.isUndefined(fiber.pollUnsafe())
      process.stdout.emit("error", new Error("EPIPE"))
      yield* Fiber.join(fiber)
    }))
})
