import { availableParallelism } from "node:os"
import { fileURLToPath } from "node:url"
import { defineConfig } from "vitest/config"
import { LongestFirst } from "./test/LongestFirst.ts"

export default defineConfig({
  test: {
    include: ["{packages,examples}/*/test/**/*.test.ts", "{scripts,test}/**/*.test.ts"],
    setupFiles: ["test/seedMathRandom.ts"],
    // Use processes, not threads: a test may change the working directory, or hang and have to be killed.
    pool: "forks",
    // Loading Effect takes longer than running most test files. Isolation is unnecessary, because the packages have no
    // global state.
    isolate: false,
    // Many tests wait for child processes, so one extra worker keeps the cores busy.
    maxWorkers: availableParallelism() + 1,
    sequence: { sequencer: LongestFirst },
    // These timeouts only catch hangs, and allow for a slow or busy machine.
    testTimeout: 300_000,
    hookTimeout: 60_000,
    env: {
      // Tests start hundreds of Node.js processes from mostly the same sources. The cache halves their startup time.
      NODE_COMPILE_CACHE: fileURLToPath(new URL("node_modules/.cache/node", import.meta.url)),
      // Bundles older than this timestamp are rebuilt: see `test/programs.ts`.
      RUN_BEGAN: `${Date.now()}`
    }
  }
})
