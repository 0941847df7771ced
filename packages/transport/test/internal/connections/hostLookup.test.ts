/** Lookups with a simulated resolver that, like libuv, runs two at a time. */
import { assert, it } from "@effect/vitest"
import * as HostLookup from "../../../src/internal/connections/hostLookup.ts"

/** A name without an address fails after 10 seconds. */
const withResolver = (addresses: ReadonlyMap<string, string>) => {
  const threads = [0, 0]
  const replies: Array<{ readonly at: number; readonly send: () => void }> = []
  let now = 0
  const lookup = HostLookup.make((name, _options, done) => {
    const address = addresses.get(name)
    const thread = threads.indexOf(Math.min(...threads))
    const end = Math.max(now, ...threads.slice(thread, thread + 1)) + (address === undefined ? 10_000 : 1)
    threads[thread] = end
    replies.push({ at: end, send: () => done(address === undefined ? new Error("no reply") : null, address ?? []) })
    replies.sort((one, other) => one.at - other.at)
  }, () => now)
  const advanceTo = (end: number) => {
    while (replies.length > 0 && replies[0]!.at <= end) {
      const { at, send } = replies.shift()!
      now = at
      send()
    }
    now = end
  }
  /** Returns the result that arrives within `wait` milliseconds. */
  return (name: string, wait = 1) => {
    let result: unknown
    lookup(name, {}, (error, address) => result = error ?? address)
    advanceTo(now + wait)
    return result
  }
}

it("one slow name never delays another, whose new address is used at once", () => {
  const addresses = new Map<string, string>()
  const dial = withResolver(addresses)
  for (let round = 0; round < 30; round++) {
    dial("slow", 2000)
    addresses.set("quick", `127.0.0.${round}`)
    assert.strictEqual(dial("quick"), `127.0.0.${round}`)
  }
})

it("several slow names delay no other once each has failed, and one that recovers is quick again", () => {
  const addresses = new Map([["quick", "127.0.0.1"]])
  const dial = withResolver(addresses)
  const dialSlowNames = () => ["a", "b", "c"].forEach((name) => dial(name, 700))
  for (let round = 0; round < 15; round++) dialSlowNames()
  for (let round = 0; round < 30; round++) {
    dialSlowNames()
    assert.strictEqual(dial("quick"), "127.0.0.1")
  }
  addresses.set("a", "127.0.0.2")
  for (let round = 0; round < 20; round++) dialSlowNames()
  assert.strictEqual(dial("a"), "127.0.0.2")
})

it("abandons a lookup that never ends, and ignores its late result", () => {
  const started: Array<(error: null, address: string) => void> = []
  const results: Array<unknown> = []
  let now = 0
  const lookup = HostLookup.make((_name, _options, done) => void started.push(done), () => now)
  const dial = () => lookup("a", {}, (error, address) => results.push(error?.code ?? address))
  dial()
  now = 60_000
  dial()
  started.forEach((done, at) => done(null, `127.0.0.${at}`))
  assert.deepStrictEqual(results, ["ETIMEDOUT", "127.0.0.1"])
})
