import { availableParallelism } from "node:os"
import { fileURLToPath } from "node:url"
import { defineConfig } from "vitest/config"
import { LongestFirst } from "./test/LongestFirst.ts"

export default defineConfig({
  test: {
    include: ["{packages,examples}/*/test/**/*.test.ts", "{scripts,test}/**/*.test.ts"],
    setupFiles: ["test/seededChance.ts"],
    // A test may hang, or change the working directory. A process can be killed then, a thread cannot.
    pool: "forks",
    // To load Effect for each file takes longer than most files. Tests share no state, because the packages have no
    // global state.
    isolate: false,
    // Many tests wait for processes that they have started. One more worker than there are cores uses that time.
    maxWorkers: availableParallelism() + 1,
    sequence: { sequencer: LongestFirst },
    // Only for tests that hang. What a slow or busy machine needs is no failure.
    testTimeout: 300_000,
    hookTimeout: 60_000,
    env: {
      // Tests start hundreds of Node processes, most of them from the same sources. With a cache they start in half the
      // time.
      NODE_COMPILE_CACHE: fileURLToPath(new URL("node_modules/.cache/node", import.meta.url)),
      // Programs that were bundled before may be out of date: see `test/programs.ts`.
      RUN_BEGAN: `${Date.now()}`
    }
  }
})
