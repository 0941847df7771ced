/** Tests write errors on stdout and the escaping of control characters. */
import { assert, describe, it } from "@effect/vitest"
import { Console, Effect, Fiber } from "effect"
import { spawnSync } from "node:child_process"
import { existsSync, openSync } from "node:fs"
import { programOf } from "../../../../../test/fixtures/programs.ts"
import * as Output from "../../../src/internal/terminal/output.ts"

const main = programOf("effect-raft")

describe("command output", () => {
  it.skipIf(!existsSync("/dev/full"))("exits with code 1 if stdout cannot be written", () => {
    const full = openSync("/dev/full", "w")
    const { status, stderr } = spawnSync(process.execPath, [main, "--help"], { stdio: ["ignore", full, "pipe"] })
    assert.strictEqual(status, 1)
    assert.match(String(stderr), /failed to write output: ENOSPC/)
  })

  it.effect("replaces control characters", () =>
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

  it.effect("stops a long-running command when the reader closes stdout", () =>
    Effect.gen(function*() {
      const fiber = yield* Effect.forkChild(Output.readerIsGone, { startImmediately: true })
      assert.isUndefined(fiber.pollUnsafe())
      process.stdout.emit("error", new Error("EPIPE"))
      yield* Fiber.join(fiber)
    }))
})
