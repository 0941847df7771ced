/** Tests browser bundles of the engine and the client, and a bundle that runs a node. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { mkdtemp, rm } from "node:fs/promises"
import { join } from "node:path"
import { fileURLToPath, pathToFileURL } from "node:url"
import { createContext, runInContext } from "node:vm"
import type { BuildOptions } from "vite"
import * as Bundle from "../fixtures/bundle.ts"

const bundle = (options: BuildOptions) => Effect.promise(() => Bundle.bundle({ build: options }))

const entry = fileURLToPath(import.meta.resolve("effect-raft/engine"))

/** The browser bundle of the engine, as a script that defines the global `engine`. */
const engine = bundle({ minify: true, lib: { entry, formats: ["iife"], name: "engine" } })

it.live("the engine's bundle has no imports and runs without Node.js globals", () =>
  Effect.gen(function*() {
    const [chunk, ...others] = yield* engine

    assert.deepStrictEqual(others, [])
    assert.deepStrictEqual(chunk?.imports, [])
    const modules = chunk?.moduleIds.filter((id) => !id.startsWith("\0rolldown/")) ?? []
    // The bundle may contain only the engine, its deprecated aliases, and Effect's Schema with its dependencies.
    const unexpected = modules.filter((id) => !/\/(?:raft\/src\/(?:deprecated\/)?engine|effect\/dist)\//.test(id))
    assert.isAbove(modules.length, 10)
    assert.deepStrictEqual(unexpected, [])
    // This context has only ECMAScript built-ins: no process, require, Buffer or timers.
    const result = runInContext(
      `${chunk?.code}
      const members = engine.Membership.make([{ id: "n1", address: "" }])
      let [state] = engine.Engine.start({ id: "n1", settings: engine.Settings.defaults, seed: 1, now: 0, bootstrap: members })
      for (let now = 0; now < 10; now++) {
        state = engine.Engine.step(state, { _tag: "Persisted", now, write: state.durability.issued })[0]
        state = engine.Engine.step(state, { _tag: "Timer", now })[0]
      }
      typeof process + " " + engine.Describe.state(state)`,
      createContext({})
    )
    assert.strictEqual(result, "undefined n1@1 leader last=1@1 commit=1 applied=0 vote=n1")
  }))

it.live("a browser client's entry chunk contains no node code", () =>
  Effect.gen(function*() {
    const input = join(import.meta.dirname, "../bench/nodes/browserClient.ts")
    const chunks = yield* bundle({ rolldownOptions: { input } })

    const page = chunks.find(({ isEntry }) => isEntry)
    const modules = page?.moduleIds.map((id) => id.replace(/^.*\/raft\/src\//, "")) ?? []
    assert.include(modules, "internal/hosting/clientLayers.ts")
    assert.notInclude(modules, "internal/lifecycle/startNode.ts")
    assert.notInclude(modules, "engine/Step.ts")
    assert.notInclude(modules, "internal/schema/codec/text/resultText.ts")
  }))

it.live("a bundled application can run a node", () =>
  Effect.gen(function*() {
    // External imports of the bundle resolve from this directory.
    const outDir = yield* Effect.acquireRelease(
      Effect.promise(() => mkdtemp(join(import.meta.dirname, "../../node_modules/.cache/bundle-"))),
      (directory) => Effect.promise(() => rm(directory, { recursive: true }))
    )
    const lib = {
      entry: join(import.meta.dirname, "bundled/node.ts"),
      formats: ["es" as const],
      fileName: "node"
    }
    yield* bundle({ write: true, outDir, emptyOutDir: false, lib })

    const application = yield* Effect.promise(() => import(pathToFileURL(join(outDir, "node.js")).href))
    assert.strictEqual(yield* Effect.promise(() => application.run()), 3)
  }))
