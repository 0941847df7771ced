import { assert, it } from "@effect/vitest"
import { execFileSync } from "node:child_process"

const program = `
  const tenant = new (require("node:async_hooks").AsyncLocalStorage)()
  tenant.run("red", async () => {
    const [Effect, { inEmptyContext }] = [require("effect/Effect"), require("../../../src/internal/work/asyncContext.ts")]
    const read = Effect.delay(Effect.sync(() => tenant.getStore() ?? "nobody"), 1)
    const enter = Effect.andThen(Effect.sync(() => tenant.enterWith("green")), read)
    console.log(...await Effect.runPromise(Effect.all([inEmptyContext(enter), inEmptyContext(read), read])))
  })`

// The second flag selects the implementation of Node 22.
it.each(["--async-context-frame", "--no-async-context-frame"])(
  "the context is empty even if a request has loaded the module (%s)",
  (flag) => {
    const printed = execFileSync(process.execPath, [flag, "-e", program], {
      cwd: import.meta.dirname,
      encoding: "utf8"
    })
    assert.strictEqual(printed.trim(), "green nobody red")
  }
)
