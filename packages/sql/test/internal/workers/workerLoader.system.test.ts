import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { globSync } from "node:fs"
import * as Child from "../../../../../test/fixtures/Child.ts"
import { temporaryDirectory } from "../../../../../test/fixtures/temporaryDirectory.ts"
import { loader } from "../../../src/internal/workers/workerLoader.ts"

it.effect("a worker that is killed leaves its modules in the compile cache", () =>
  Effect.gen(function*() {
    const cache = yield* temporaryDirectory
    const env = { ...process.env, NODE_COMPILE_CACHE: cache }
    const worker = yield* Child.start(process.execPath, ["--input-type=module", "--eval", loader], { env })
    worker.process.stdin.end(JSON.stringify([["effect-raft:/worker.js", "setInterval(console.log, 10, 'running')"]]))
    yield* worker.awaitOutput("running")
    assert.strictEqual(yield* worker.stop("SIGKILL"), "SIGKILL")
    assert.isNotEmpty(globSync("*/*", { cwd: cache }))
  }))
