import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { spawn } from "node:child_process"
import { once } from "node:events"
import { globSync } from "node:fs"
import { temporaryDirectory } from "../../../../../test/fixtures/temporaryDirectory.ts"
import { loader } from "../../../src/internal/workers/workerLoader.ts"

it.effect("a worker that is killed leaves its modules in the compile cache", () =>
  Effect.gen(function*() {
    const cache = yield* temporaryDirectory
    const env = { ...process.env, NODE_COMPILE_CACHE: cache }
    const worker = spawn(process.execPath, ["--input-type=module", "--eval", loader], { env })
    worker.stdin.end(JSON.stringify([["effect-raft:/worker.js", "setInterval(console.log, 10, 'running')"]]))
    worker.stdout.once("data", () => worker.kill("SIGKILL"))
    assert.deepStrictEqual(yield* Effect.promise(() => once(worker, "exit")), [null, "SIGKILL"])
    assert.isNotEmpty(globSync("*/*", { cwd: cache }))
  }))
