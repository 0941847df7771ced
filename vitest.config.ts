import { globSync } from "node:fs"
import { availableParallelism } from "node:os"
import { sep } from "node:path"
import { fileURLToPath } from "node:url"
import { defineConfig } from "vitest/config"
import { embeddedWorkers, workerLocators } from "./scripts/packaging/bundlePackage.ts"
import { isIsolated, type Tier, tiers, tierThatRuns } from "./scripts/runners/tiers.ts"
import { isComplete } from "./test/fixtures/completeRun.ts"

const tier = process.env["TEST_TIER"]

const isInVirtualTime = tier === "unit" || tier === "search"

/** With a seed, as in `pnpm torture`, randomized tests run many more iterations. */
const isSeeded = process.env["SEED"] !== undefined

/** A search in the background may get only a twentieth of a core for minutes. */
const isSlow = isSeeded || tier === "search"

const files = globSync(["{packages,examples}/*/test/**/*.test.ts", "{scripts,test}/**/*.test.ts"], {
  cwd: import.meta.dirname,
  exclude: ["**/node_modules"]
}).map((file) => file.replaceAll(sep, "/"))

const isolatedFiles = files.filter(isIsolated)

const filesOf = (name: Tier): Array<string> =>
  files.filter((file) => tierThatRuns(file, isComplete) === name && !isolatedFiles.includes(file))

/**
 * Node loads these packages itself, which saves a sixth of the CPU time: Vitest puts a getter in each call across
 * modules. A test thus cannot replace their exports, or reset them. They embed no worker.
 */
const loadedByNode = [/\/packages\/(?:raft|stores|testing)\/src\//]

export default defineConfig({
  // Nodes in a test's own process start their workers as installed packages do, which takes a third of the time.
  plugins: [{
    ...embeddedWorkers,
    // A cached module would keep its worker after the worker's sources have changed.
    configureVitest: ({ defineCacheKeyGenerator }) =>
      defineCacheKeyGenerator(({ id }) => workerLocators.test(id) ? false : undefined)
  }],
  test: {
    projects: [
      ...tiers.map((name) => ({ name, include: filesOf(name) })),
      { name: "system-isolated", include: isolatedFiles, isolate: true }
    ].map((test) => ({ extends: true, test })),
    server: { deps: { external: loadedByNode } },
    globalSetup: ["test/fixtures/runFolder.ts"],
    setupFiles: ["test/fixtures/seedMathRandom.ts"],
    // Use processes, not threads: a test may change the working directory, or hang and have to be killed.
    pool: "forks",
    // Loading Effect takes longer than running most test files. Isolation is unnecessary, because the packages have no
    // global state.
    isolate: false,
    // In real time, many tests wait for child processes, so one extra worker keeps the cores busy.
    maxWorkers: availableParallelism() + (isInVirtualTime ? 0 : 1),
    silent: "passed-only",
    // These timeouts only catch hangs, and allow for a slow or busy machine.
    testTimeout: isSlow ? 1_800_000 : 600_000,
    hookTimeout: isSlow ? 1_800_000 : 300_000,
    env: {
      // Tests start hundreds of Node.js processes from mostly the same sources. The cache halves their startup time.
      NODE_COMPILE_CACHE: fileURLToPath(new URL("node_modules/.cache/node", import.meta.url)),
      // The type checker is written in Go, and needs less CPU time with fewer garbage collections.
      GOGC: "300",
      // Bundles older than this timestamp are rebuilt: see `test/fixtures/programs.ts`.
      RUN_BEGAN: `${Date.now()}`
    }
  }
})
