/** Tests the rules by which a leader decides expiries. */
import { assert, describe, it } from "@effect/vitest"
import { Lessor } from "../../../src/internal/leases/lessor.ts"
import * as Rows from "../../../src/internal/leases/rows.ts"

/** A leader whose term is confirmed every 100 ms, with `count` leases whose keys are "0", "1" and so on. */
const leaderWith = (count: number, millis = 10_000) => {
  const totals = { renewals: 0, expiries: 0, restarts: 0 }
  const lessor = new Lessor(7, totals)
  let leases = Rows.empty
  let now = 0
  const grant = (key: string) => void ([leases] = Rows.grant(leases, key, millis))
  const apply = (expiry: Rows.Expiry) => {
    leases = Rows.remove(leases, expiry.key)
    lessor.settle(expiry, false)
  }
  /** Returns the keys of the expiries that are proposed meanwhile. */
  const pass = (duration: number, { propose = apply, step = 100 } = {}): ReadonlyArray<string> => {
    const keys: Array<string> = []
    for (const end = now + duration; now < end;) {
      lessor.confirm(leases.rows, now += step)
      for (const expiry of lessor.sweep()) {
        keys.push(expiry.key)
        propose(expiry)
      }
    }
    return keys
  }
  const renew = (key: string | number) => lessor.renew(String(key), Rows.get(leases, String(key))?.token)
  lessor.confirm(leases.rows, now)
  for (let key = 0; key < count; key++) grant(String(key))
  lessor.confirm(leases.rows, now)
  return { grant, lessor, pass, renew, totals }
}

it("a lease expires one period after its last renewal or grant, and not sooner", () => {
  const { grant, pass, renew } = leaderWith(3)
  pass(4000)
  renew(1)
  grant("2")
  const keys = [5900, 100, 3900, 100, 100].map((millis) => pass(millis))
  assert.deepStrictEqual(keys, [[], ["0"], [], ["1"], ["2"]])
})

it("a decision is final for the term, and its command is repeated with backoff", () => {
  const { lessor, pass, renew } = leaderWith(1)
  const timesOut = { propose: (expiry: Rows.Expiry) => lessor.settle(expiry, false) }
  assert.deepStrictEqual(pass(10_000, timesOut), ["0"])
  assert.strictEqual(renew(0), "Ending")
  assert.deepStrictEqual([1000, 2000, 3900].map((millis) => pass(millis, timesOut)), [["0"], ["0"], []])
  // A restart of the periods does not undo it either.
  assert.deepStrictEqual(pass(5000, { ...timesOut, step: 5000 }), ["0"])
  assert.strictEqual(renew(0), "Ending")
})

describe("a gap between two confirmations", () => {
  it("restarts all periods if it exceeds 2 seconds", () => {
    const { pass, totals } = leaderWith(1)
    pass(9900)
    assert.deepStrictEqual([pass(2100, { step: 2100 }), pass(9900), pass(100)], [[], [], ["0"]])
    assert.strictEqual(totals.restarts, 1)
  })

  it("counts as 500 ms at most", () => {
    const { pass } = leaderWith(1)
    assert.deepStrictEqual([pass(38_000, { step: 2000 }), pass(2000, { step: 2000 })], [[], ["0"]])
  })
})

describe("a herd of overdue leases", () => {
  it("starts at 20, and waits for 2 seconds if none returns", () => {
    assert.lengthOf(leaderWith(19).pass(10_000), 19)
    const { pass } = leaderWith(20)
    assert.deepStrictEqual([pass(11_900).length, pass(100).length], [0, 20])
  })

  it("waits while any of them keeps returning, even once it is small", () => {
    const { pass, renew } = leaderWith(25)
    const early = [...pass(10_000)]
    for (let last = 0; last < 23; last++) {
      early.push(...pass(1500))
      for (let key = 0; key <= last; key++) assert.strictEqual(renew(key), "Renewed")
    }
    assert.deepStrictEqual([early, pass(2000)], [[], ["23", "24"]])
  })

  it("waits for at most six periods", () => {
    const { pass, renew } = leaderWith(30, 1000)
    const counts = Array.from({ length: 6 }, (_, key) => {
      const { length } = pass(1000)
      renew(key)
      return length
    })
    assert.deepStrictEqual(counts, [0, 0, 0, 0, 0, 25])
  })
})

it("at most 400 leases expire in a second, and at most 400 expiries are pending", () => {
  const { pass } = leaderWith(2000)
  pass(11_900)
  assert.deepStrictEqual([pass(1000).length, pass(1000).length], [400, 400])
  assert.lengthOf(pass(5000, { propose: () => {} }), 400)
})

it("frequent sweeps expire no more leases", () => {
  const { pass } = leaderWith(2000)
  pass(13_000)
  assert.lengthOf(pass(1000, { step: 10 }), 400)
})
