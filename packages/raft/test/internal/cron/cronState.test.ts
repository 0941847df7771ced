/** Claims and releases that arrive late. */
import { assert, it } from "@effect/vitest"
import { claim, initial, release, status } from "../../../src/internal/cron/cronState.ts"

const first = { name: "job", at: 1000, millis: 10_000 }
const [claimed, token] = claim(initial, first, 0)
const finish = { ...first, token, isFinished: true }
const finished = release(claimed, finish, 0)

it("a finished occurrence cannot be claimed again", () => {
  assert.strictEqual(claim(finished, first, 0)[1], 0)
})

it("a repeated release neither unlocks nor finishes the next occurrence", () => {
  const [next] = claim(finished, { ...first, at: 2000 }, 0)
  assert.include(status(release(next, finish, 0), "job"), { isRunning: true, isFinished: false })
})
