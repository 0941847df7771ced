import { assert, it } from "@effect/vitest"
import { Array } from "effect"
import { type CronRecord, ended, isRequested } from "../../../src/internal/cron/cronRecord.ts"

const empty: CronRecord = { failures: [] }

const failed = (before: CronRecord, at: number) =>
  ended(before, { claim: at, at, startedAt: 0, unreleased: 0, hasEnded: false }, 0, "x".repeat(1000))

it("a record keeps the latest 32 failures, and 500 characters of each", () => {
  const { failures } = Array.range(1, 40).reduce(failed, empty)
  assert.deepStrictEqual(failures.map(({ at, why }) => [at, why.length]), Array.range(9, 40).map((at) => [at, 500]))
})

it("a retry that fails needs a new request, even if the clock has not advanced", () => {
  const before = failed(empty, 1)
  assert.deepStrictEqual(failed(before, 1).failures.map((failure) => isRequested(failure, before.failures)), [false])
})
