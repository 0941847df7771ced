import { assert, it } from "@effect/vitest"
import { execFileSync, spawnSync } from "node:child_process"

const program = `
  const tenant = new (require("node:async_hooks").AsyncLocalStorage)()
  tenant.run("red", async () => {
    const [Effect, { inEmptyContext }] = [require("effect/Effect"), require("../../../src/internal/work/asyncContext.ts")]
    const read = Effect.delay(Effect.sync(() => tenant.getStore() ?? "nobody"), 1)
    const enter = Effect.andThen(Effect.sync(() => tenant.enterWith("green")), read)
    console.log(...await Effect.runPromise(Effect.all([inEmptyContext(enter), inEmptyContext(read), read])))
  })`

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

it.each([
  [
    "\"node\" has changed where an AsyncResource keeps its context",
    // The symbols are hidden, like private fields.
    `const symbolsOf = Object.getOwnPropertySymbols
    Object.getOwnPropertySymbols = (value) => value instanceof hooks.AsyncResource ? [] : symbolsOf(value)`
  ],
  [
    "\"effect\" has changed the asynchronous context in which a fiber resumes",
    `hooks.AsyncResource = class extends hooks.AsyncResource {
      constructor(type) {
        super(type)
        if (type === "effect/Fiber") this.runInAsyncScope = (run, self, ...args) => run.apply(self, args)
      }
    }`
  ]
])("work does not start if %s", (reason, change) => {
  const changed = `const hooks = require("node:async_hooks"); ${change}; ${program}`
  const { stderr, stdout } = spawnSync(process.execPath, ["-e", changed], {
    cwd: import.meta.dirname,
    encoding: "utf8"
  })

  assert.strictEqual(stdout, "")
  assert.include(stderr, `this version of ${reason}, so background work could run in the context of a request`)
})
