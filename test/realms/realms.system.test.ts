/** Tests nodes and clients in environments that replace Node's built-in classes with those of another realm. */
import { assert, it } from "@effect/vitest"
import { execFileSync } from "node:child_process"
import { join } from "node:path"

it("nodes, clients and storage work with the globals of jsdom and Jest", () => {
  const program = join(import.meta.dirname, "Application.ts")
  assert.strictEqual(execFileSync(process.execPath, [program], { encoding: "utf8" }), "done\n")
})
