import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { readdirSync } from "node:fs"
import { join } from "node:path"
import { vi } from "vitest"
import * as TaskProcess from "../../../src/internal/transfer/taskProcess.ts"
import { temporaryDirectory } from "../../temporaryDirectory.ts"

// The mock applies to this process only, as if a shared library had been upgraded since it started.
vi.mock(import("../../../src/internal/runtimes/runtime.ts"), async (load) => ({ ...await load(), version: "3.0.0" }))

it.live("a worker with another SQLite than its node opens no file, and says to restart", () =>
  Effect.gen(function*() {
    const directory = yield* temporaryDirectory
    const { message } = yield* Effect.flip(TaskProcess.start({ file: join(directory, "app.db"), writes: true }))
    assert.match(message, /runs SQLite 3\.0\.0, but [\d.]+ is now installed\. Restart the node/)
    assert.isEmpty(readdirSync(directory))
  }))
