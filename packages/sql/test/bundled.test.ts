import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { copyFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import type * as WorkerProcess from "../src/internal/workers/workerProcess.ts"
import { temporaryDirectory } from "./temporaryDirectory.ts"

it.effect("in a bundle, the error names the fix, and the application's own worker file is not started", () =>
  Effect.gen(function*() {
    const directory = yield* temporaryDirectory
    const source = (name: string) => new URL(`../src/internal/workers/${name}`, import.meta.url)
    copyFileSync(source("workerProcess.ts"), join(directory, "app.ts"))
    copyFileSync(source("frames.ts"), join(directory, "frames.ts"))
    writeFileSync(join(directory, "worker.ts"), "")
    const bundle: typeof WorkerProcess = yield* Effect.promise(() => import(join(directory, "app.ts")))
    const events = { onExit: () => {}, onMessage: () => {}, onProgress: () => {} }
    assert.throws(() => bundle.start({ file: join(directory, "app.db"), writes: true }, events), /Keep it external/)
  }))
