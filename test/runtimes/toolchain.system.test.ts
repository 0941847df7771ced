/** Tests that the toolchain is the one that the other tests assume. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { execFileSync } from "node:child_process"
import { existsSync } from "node:fs"
import { join } from "node:path"

const run = (command: string, ...args: ReadonlyArray<string>) =>
  Effect.sync(() => execFileSync(command, args, { encoding: "utf8" }).trim())

describe("the toolchain", () => {
  it.effect("starts child processes with the project's version of Node.js", () =>
    Effect.gen(function*() {
      const [major] = (yield* run(process.execPath, "--version")).slice(1).split(".")
      assert.isAtLeast(Number(major), 24)
    }))

  it.effect("runs TypeScript without a build", () =>
    Effect.gen(function*() {
      const program = "const answer: number = 42; console.log(answer)"
      assert.strictEqual(yield* run(process.execPath, "--input-type=module-typescript", "--eval", program), "42")
    }))

  // The npx of npm 10.8, which comes with Node.js 20, fails with ENOENT without it.
  it("has the folder in which npx looks for global packages", () => {
    assert.isTrue(existsSync(join(process.execPath, "../../lib")))
  })

  // Without the patch `tsc` still passes, but does not report Effects that are never run.
  it.effect("type-checks with Effect's diagnostics", () =>
    Effect.gen(function*() {
      assert.include(yield* run("tsc", "--version"), "effect-tsgo")
    }))
})
