/**
 * Gives each test the same chance in each run. Vitest loads this file before each test file.
 *
 * Effect's default `Random` draws from `Math.random`, and the product takes its pauses and election timeouts from it.
 * Without a seed, a test in virtual time could fail in one run of a hundred. `SEED=7 pnpm test` draws other numbers.
 */
import { createHash } from "node:crypto"
import { beforeEach } from "vitest"
import { draw } from "../packages/raft/src/engine/data/Chance.ts"

beforeEach(({ task }) => {
  let seed = createHash("sha256").update(`${process.env["SEED"] ?? ""} ${task.fullName}`).digest().readInt32BE()
  Math.random = () => {
    const [value, next] = draw(seed)
    seed = next
    return value / 2 ** 32
  }
})
