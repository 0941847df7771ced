import { expect, it } from "@effect/vitest"
import { WavePolicy } from "../../../../../src/internal/member/transactions/waves/wavePolicy.ts"

it("an unfit insert tries a wave of two again, sooner after whole waves", () => {
  const policy = new WavePolicy()
  const runsAlone = () => {
    policy.onUnfit("a")
    return Array.from({ length: 2000 }, () => policy.admits("a")).indexOf(true)
  }
  expect([runsAlone(), runsAlone(), policy.size]).toEqual([1024, 1024, 2])
  for (let wave = 0; wave < 8; wave++) policy.onWhole(2)
  expect([runsAlone(), runsAlone(), runsAlone()]).toEqual([16, 128, 1024])
})

it("waves grow by one up to 64, and a broken one limits the next to half of its size", () => {
  const policy = new WavePolicy()
  policy.onWhole(2)
  expect(policy.size).toBe(17)
  for (let wave = 0; wave < 100; wave++) policy.onWhole(2)
  expect(policy.size).toBe(64)
  expect([9, 64, 1].map((size) => (policy.onBroken(size), policy.size))).toEqual([5, 5, 1])
})

it("neither a wave of one nor a repeated report changes how long an insert runs alone", () => {
  const policy = new WavePolicy()
  for (const size of [2, 1]) policy.onWhole(size)
  policy.onUnfit("a")
  policy.onUnfit("a")
  expect(Array.from({ length: 2000 }, () => policy.admits("a")).indexOf(true)).toBe(512)
})

it("at most 1,000 unfit inserts are remembered", () => {
  const policy = new WavePolicy()
  for (let insert = 0; insert < 1000; insert++) policy.onUnfit(`${insert}`)
  expect(policy.admits("0")).toBe(false)
  policy.onUnfit("new")
  expect([policy.admits("0"), policy.admits("new")]).toEqual([true, false])
})
