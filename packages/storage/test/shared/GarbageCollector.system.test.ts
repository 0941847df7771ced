import { assert, it } from "@effect/vitest"
import { execFileSync } from "node:child_process"

/** Two collections move the object to the old generation, which only a major collection frees. */
const program = `
import { collect } from "${new URL("../../src/shared/GarbageCollector.ts", import.meta.url)}"
import { setImmediate } from "node:timers/promises"
globalThis.kept = {}
const reference = new WeakRef(globalThis.kept)
collect("major")
collect("major")
globalThis.kept = undefined
await setImmediate()
collect("major")
console.log(typeof reference.deref(), typeof gc)`

it("a major collection frees an old object in a process without the flag, and adds no global", () => {
  const output = execFileSync(process.execPath, ["--input-type=module", "--eval", program], { encoding: "utf8" })
  assert.strictEqual(output, "undefined undefined\n")
})
