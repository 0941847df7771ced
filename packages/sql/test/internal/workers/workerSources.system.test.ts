import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { execFileSync } from "node:child_process"
import { readFileSync, writeFileSync } from "node:fs"
import { createRequire } from "node:module"
import { join } from "node:path"
import { temporaryDirectory } from "../../../../../test/fixtures/temporaryDirectory.ts"
import type * as WorkerSources from "../../../src/internal/workers/workerSources.ts"

const source = new URL("../../../src/internal/workers/workerSources.ts", import.meta.url)

// Effect would slow down the start of every worker, and Bun cannot load it from these sources.
it("a worker loads only modules of this project", () => {
  // In the test's own process, the module is replaced with a bundled worker.
  const program = `import { get } from "${source}"; for (const [name] of JSON.parse(get())) console.log(name)`
  const names = execFileSync(process.execPath, ["--input-type=module", "--eval", program], { encoding: "utf8" })
  assert.include(names, "/sqlite/database/database.ts")
  assert.notInclude(names, "/node_modules/")
})

it.effect("in a bundle of the sources, the error names the fix, and the application's worker file is not read", () =>
  Effect.gen(function*() {
    const directory = yield* temporaryDirectory
    // As in a bundle, the module has another name and location, and its imports are resolved.
    const { resolve } = createRequire(source)
    const code = readFileSync(source, "utf8")
      .replaceAll(/ from "([^"]+)"$/gm, (_, path) => ` from ${JSON.stringify(resolve(path))}`)
    writeFileSync(join(directory, "app.ts"), code)
    writeFileSync(join(directory, "worker.ts"), "")
    const bundle: typeof WorkerSources = yield* Effect.promise(() => import(join(directory, "app.ts")))
    assert.throws(bundle.get, /Bundle the installed package/)
  }))
