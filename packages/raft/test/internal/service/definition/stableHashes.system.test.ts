import { assert, it } from "@effect/vitest"
import { execFile } from "node:child_process"
import { join } from "node:path"
import { promisify } from "node:util"

const run = () => promisify(execFile)(process.execPath, [join(import.meta.dirname, "stableHashesProgram.ts")])

it("instances have one order in two processes that have hashed another class first", async () => {
  const [one, other] = await Promise.all([run(), run()])
  assert.lengthOf(one.stdout, 16)
  assert.strictEqual(one.stdout, other.stdout)
})
