import { assert, it } from "@effect/vitest"
import { execFile } from "node:child_process"
import { join } from "node:path"
import { promisify } from "node:util"

const program = join(import.meta.dirname, "builtInsProgram.ts")

it.each([
  ["with two copies of the package", [program, "plain"]],
  ["beside other wrappers", [program, "instrumented"]],
  ["if the package loads under fake timers", [program, "faked"]],
  ["if the functions of `process` throw, as in the edge runtime of Next.js", [program, "edge"]],
  ["if they are frozen", ["--frozen-intrinsics", program, "frozen"]]
])("the built-ins behave as before outside a handler, %s", async (_, args) => {
  assert.strictEqual((await promisify(execFile)(process.execPath, args)).stdout, "unchanged\n")
})
