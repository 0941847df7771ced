/** Tests that services also work where schemas cannot be JIT-compiled. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { execFile } from "node:child_process"
import { fileURLToPath } from "node:url"

const counter = fileURLToPath(import.meta.resolve("../../examples/counter/src/main.ts"))

/** Runs the counter example with these Node.js options, and returns its output without log lines. */
const printed = (...options: ReadonlyArray<string>) =>
  Effect.callback<string>((resume) => {
    execFile(process.execPath, [...options, counter], { timeout: 240_000 }, (error, stdout) => {
      resume(error === null ? Effect.succeed(stdout.replace(/^\[.*\n/gm, "")) : Effect.die(error))
    })
  })

/** A module hook that simulates a version of Effect without the schema compiler. */
const withoutCompiler = `
import { registerHooks } from "node:module"
registerHooks({
  resolve: (specifier, context, next) => {
    if (specifier.includes("SchemaJITCompiler")) throw new Error("there is no such module")
    return next(specifier, context)
  }
})`

const sums = "adding 1 makes 1\nadding 2 makes 3\nadding 3 makes 6\nadding 4 makes 10\nn1, n2, n3 report: 10, 10, 10\n"

describe("a service works", () => {
  it.live("when code generation from strings is disallowed", () =>
    Effect.gen(function*() {
      assert.strictEqual(yield* printed("--disallow-code-generation-from-strings"), sums)
    }))

  it.live("when Effect has no schema compiler", () =>
    Effect.gen(function*() {
      assert.strictEqual(
        yield* printed("--import", `data:text/javascript,${encodeURIComponent(withoutCompiler)}`),
        sums
      )
    }))
})
