import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { readFileSync, writeFileSync } from "node:fs"
import { createRequire } from "node:module"
import { join } from "node:path"
import type * as WorkerProcess from "../../../src/internal/workers/workerProcess.ts"
import { temporaryDirectory } from "../../temporaryDirectory.ts"

it.effect("in a bundle, the error names the fix, and the application's own worker file is not started", () =>
  Effect.gen(function*() {
    const directory = yield* temporaryDirectory
    // As in a bundle, the module has another name and location, and its imports are resolved.
    const source = new URL("../../../src/internal/workers/workerProcess.ts", import.meta.url)
    const { resolve } = createRequire(source)
    const code = readFileSync(source, "utf8")
      .replaceAll(/ from "([^"]+)"/g, (_, path) => ` from ${JSON.stringify(resolve(path))}`)
    writeFileSync(join(directory, "app.ts"), code)
    writeFileSync(join(directory, "worker.ts"), "")
    const bundle: typeof WorkerProcess = yield* Effect.promise(() => import(join(directory, "app.ts")))
    const events = { onExit: () => {}, onMessage: () => {}, onProgress: () => {} }
    assert.throws(() => bundle.start({ file: join(directory, "app.db"), writes: true }, events), /Keep it external/)
  }))
