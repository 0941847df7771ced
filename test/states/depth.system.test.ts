/**
 * Tests that values within the depth limit fit the stack. Unoptimized code, as after a restart, needs the most stack.
 */
import { assert, it } from "@effect/vitest"
import { execFile } from "node:child_process"
import { join } from "node:path"
import { promisify } from "node:util"

it("values at the depth limit do not overflow the stack, or take exponential time", async () => {
  // Node's default stack is 984 KiB on x64, and 864 KiB on ARM64.
  const args = ["--no-opt", "--no-maglev", "--stack-size=800", join(import.meta.dirname, "Deep.ts")]
  const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: 500_000 })
  assert.lengthOf(stdout.trim().split("\n"), 10)
})
