/** Tests the torture runner's seeds, reports and totals. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { temporaryDirectory } from "../../test/fixtures/temporaryDirectory.ts"
import * as Torture from "../torture.ts"

const root = fileURLToPath(new URL("../../", import.meta.url))
const [walks] = Torture.tortures
const job = { torture: walks ?? assert.fail("no torture suites are defined"), seed: 7 }

const test = { fullName: "a walk", failureMessages: ["seed 9, step 3"], meta: { counts: { steps: 3 } } }

const report = (status: string, message = "") =>
  JSON.stringify({ testResults: [{ message, assertionResults: [{ ...test, status }, { ...test, status: "passed" }] }] })

describe("torture", () => {
  it("lists only test files that exist", () => {
    for (const { files } of Torture.tortures) {
      for (const file of files) assert.deepStrictEqual(globSync(file, { cwd: root }).length, 1, file)
    }
  })

  it("derives a deterministic sequence of distinct seeds from the first one", () => {
    const take = (first: number): ReadonlyArray<number> => {
      const seeds = Torture.seedsFrom(first)
      return Array.from({ length: 5000 }, () => seeds.next().value)
    }

    assert.deepStrictEqual(take(42), take(42))
    assert.strictEqual(new Set(take(42)).size, 5000)
    assert.isTrue(take(42).every((seed) => Number.isSafeInteger(seed) && seed >= 0 && seed < 1_000_003))
  })

  it("reports the failed test, the reason, and the command to reproduce it", () => {
    assert.deepStrictEqual(Torture.resultOf(job, 0, report("passed")).failures, [])
    assert.deepStrictEqual(Torture.resultOf(job, 1, report("failed")).failures, [
      { ...job, test: "a walk", why: "seed 9, step 3" }
    ])
    assert.strictEqual(
      Torture.commandOf(job),
      "SEED=7 pnpm test packages/raft/test/engine/walk.search.test.ts packages/raft/test/engine/FastPath.search.test.ts"
    )
    const model = { name: "model", files: [] }
    assert.match(Torture.commandOf({ torture: model, seed: 7 }), /^pnpm model --states 100007 [a-z-]+$/)
    const nodes = { name: "whole nodes", files: [] }
    assert.strictEqual(Torture.commandOf({ torture: nodes, seed: 7 }), "pnpm simulate --seeds 20 --from 7")
  })

  it("treats every non-zero exit code as a failure", () => {
    assert.strictEqual(Torture.resultOf(job, 1, report("passed", "no such module")).failures[0]?.why, "no such module")
    assert.strictEqual(Torture.resultOf(job, 1, report("passed")).failures.length, 1)
  })

  it.effect("records a failure with its seed and commit, and keeps it through later runs", () =>
    Effect.map(temporaryDirectory, (folder) => {
      const file = join(folder, "torture.json")

      Torture.record(file, "first", "walks", 0, Torture.resultOf(job, 1, report("failed")))
      Torture.record(file, "second", "walks", 0, Torture.resultOf(job, 0, report("passed")))

      const { failures }: Torture.Recorded = JSON.parse(readFileSync(file, "utf8"))
      assert.deepStrictEqual(failures, [{ suite: "walks", seed: 7, commit: "first", test: "a walk" }])
    }))

  it("adds each run and its counters to the previous totals", () => {
    const before = { hours: 1, failed: 0, runs: { walks: 1 }, counts: { walks: { steps: 10 } } }

    assert.deepStrictEqual(Torture.counted(before, "walks", 1_800_000, Torture.resultOf(job, 1, report("failed"))), {
      hours: 1.5,
      failed: 1,
      runs: { walks: 2 },
      counts: { walks: { steps: 16, hours: 0.5 } }
    })
    const after = Torture.counted(before, "damage", 0, { failures: [], counts: {} })
    assert.deepStrictEqual(after, { ...before, runs: { walks: 1, damage: 1 } })
  })
})
