import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { execFile } from "node:child_process"
import { join } from "node:path"
import { promisify } from "node:util"
import { bundledLibraries } from "../../../test/fixtures/bundledLibraries.ts"
import { freePorts } from "../../../test/fixtures/freePorts.ts"

describe("orders", () => {
  it.live("are charged once and sent, even if the runner that charged them is killed", () =>
    Effect.gen(function*() {
      const [port] = yield* freePorts(14)
      const start = join(import.meta.dirname, "../src/start.ts")
      const env = { ...process.env, ...yield* bundledLibraries, ORDERS_PORT: `"${port}"` }
      const { stdout } = yield* Effect.promise(() => promisify(execFile)(process.execPath, [start], { env }))
      const count = (word: string) => stdout.match(new RegExp(` ${word} order-\\d$`, "gm"))?.length
      assert.strictEqual(count("charges"), 3, stdout)
      assert.isAtLeast(count("sends") ?? 0, 3, stdout)
      assert.match(stdout, /order-3 is packed/)
    }))
})
