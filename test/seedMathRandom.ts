/**
 * Seeds `Math.random` for each test from its name. Vitest loads this file before each test file.
 *
 * Effect's default `Random` uses `Math.random`, and supplies jitter and election timeouts. Without a seed, a test in
 * virtual time could fail one run in a hundred. `SEED=7 pnpm test` uses different numbers.
 */
import { createHash } from "node:crypto"
import { beforeEach } from "vitest"
import { draw } from "../packages/raft/src/engine/data/Chance.ts"

beforeEach(({ task }) => {
  let seed = createHash("sha256").update(`${process.env["SEED"] ?? ""} ${task.fullTestName}`).digest().readInt32BE()
  Math.random = () => {
    const [value, next] = draw(seed)
    seed = next
    return value / 2 ** 32
  }
})
