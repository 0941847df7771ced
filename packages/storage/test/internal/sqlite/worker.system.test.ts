/** Tests that a database's worker thread does not outlive its use. */
import * as SqliteStorage from "@effect-raft/storage/SqliteStorage"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { execFileSync } from "node:child_process"
import { existsSync, readdirSync } from "node:fs"
import { join } from "node:path"
import { temporaryDirectory } from "../../../../../test/fixtures/temporaryDirectory.ts"

it.effect("an idle process exits, even with an open database", () =>
  Effect.gen(function*() {
    const file = join(yield* temporaryDirectory, "node.db")
    const program = [join(import.meta.dirname, "../../idleDatabase.ts"), file]
    assert.strictEqual(`${execFileSync(process.execPath, program, { timeout: 240_000 })}`, "done\n")
  }))

it.effect.runIf(existsSync("/proc/self/task"))(
  "closing a database terminates its thread",
  () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const opened = (name: string) =>
        Effect.scoped(Effect.flatMap(
          SqliteStorage.make({ file: join(directory, name) }),
          (storage) => storage.open({ cluster: "test", node: "n1", incarnation: 7 })
        ))
      yield* opened("first.db")
      const before = readdirSync("/proc/self/task").length
      for (const name of ["a.db", "b.db", "c.db"]) yield* opened(name)
      assert.isAtMost(readdirSync("/proc/self/task").length, before)
    })
)
