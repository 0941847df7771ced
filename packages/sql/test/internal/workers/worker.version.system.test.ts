import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { execFileSync } from "node:child_process"
import { readdirSync } from "node:fs"
import { join } from "node:path"
import { temporaryDirectory } from "../../../../../test/fixtures/temporaryDirectory.ts"

/** A node that loads another SQLite than its worker, as if a shared library had been upgraded since it started. */
const node = `
  const { DatabaseSync } = await import("node:sqlite")
  DatabaseSync.prototype.prepare = () => ({ get: () => ({ version: "3.0.0" }) })
  const { flip, runPromise, scoped } = await import("effect/Effect")
  const { start } = await import("../../../src/internal/tools/transfer/taskProcess.ts")
  console.log((await runPromise(scoped(flip(start({ file: process.argv[1], writes: true }))))).message)`

it.live("a worker with another SQLite than its node opens no file, and says to restart", () =>
  Effect.gen(function*() {
    const directory = yield* temporaryDirectory
    const args = ["--input-type=module", "-e", node, join(directory, "app.db")]
    const message = execFileSync(process.execPath, args, { cwd: import.meta.dirname, encoding: "utf8" })
    assert.match(message, /runs SQLite 3\.0\.0, but [\d.]+ is now installed\. Restart the node/)
    assert.isEmpty(readdirSync(directory))
  }))
