/** Tests that the toolchain is the one that the other tests assume. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { execFileSync } from "node:child_process"

const run = (command: string, ...args: ReadonlyArray<string>) =>
  Effect.sync(() => execFileSync(command, args, { encoding: "utf8" }).trim())

describe("the toolchain", () => {
  it.effect("starts child processes with the project's version of Node.js", () =>
    Effect.gen(function*() {
      const [major] = (yield* run(process.execPath, "--version")).slice(1).split(".")
      assert.isAtLeast(Number(major), 26)
    }))

  it.effect("runs TypeScript without a build", () =>
    Effect.gen(function*() {
      const program = "const answer: number = 42; console.log(answer)"
      assert.strictEqual(yield* run(process.execPath, "--input-type=module-typescript", "--eval", program), "42")
    }))

  // Without the patch `tsc` still passes, but does not report Effects that are never run.
  it.effect("type-checks with Effect's diagnostics", () =>
    Effect.gen(function*() {
      assert.include(yield* run("tsc", "--version"), "effect-tsgo")
    }))
})
