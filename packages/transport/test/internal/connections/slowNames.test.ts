import { assert, it } from "@effect/vitest"
import { SlowNames } from "../../../src/internal/connections/slowNames.ts"

/** Lets one attempt at `address` end without a connection after `millis`. */
const afterAttempt = (address: string, millis = 2000) => {
  let now = 0
  const lookups: Array<{ readonly name: string; readonly end: (error: Error | null) => void }> = []
  const names = new SlowNames(
    (name, _, done) => void lookups.push({ name, end: (error) => done(error, []) }),
    () => now
  )
  const onUnopened = names.attempt(address)
  now += millis
  onUnopened()
  return { lookups, isHeld: () => names.obstacle(address) !== undefined, wait: (more: number) => void (now += more) }
}

it.each(["c.test:80", "wss://c.test/raft"])("holds %s with one lookup at a time, until it resolves", (address) => {
  const { isHeld, lookups, wait } = afterAttempt(address)
  assert.deepStrictEqual([isHeld(), isHeld(), lookups.map(({ name }) => name)], [true, true, ["c.test"]])
  wait(10_000)
  lookups[0]?.end(new Error("EAI_AGAIN"))
  assert.deepStrictEqual([isHeld(), isHeld(), lookups.length], [true, true, 2])
  wait(10_000)
  lookups[1]?.end(null)
  assert.isFalse(isHeld())
})

it("lets a socket that needs no lookup pass after a quick failure, or after a minute", () => {
  const quick = afterAttempt("c.test:80")
  quick.lookups[0]?.end(new Error("ENOTFOUND"))
  assert.isFalse(quick.isHeld())
  const slow = afterAttempt("c.test:80")
  slow.wait(60_000)
  assert.isFalse(slow.isHeld())
})

it("looks nothing up after a quick attempt, or for an address without a name", () => {
  const nameless = ["127.0.0.1:80", "ws://[::1]:80", "unix:/run/a", "a"].map((address) => afterAttempt(address))
  for (const { isHeld, lookups } of [afterAttempt("c.test:80", 10), ...nameless]) {
    assert.deepStrictEqual([isHeld(), lookups], [false, []])
  }
})
