import { assert, describe, it } from "@effect/vitest"
import { Membership } from "effect-raft/engine"
import { membership, node, type Options } from "../../../fixtures/Nodes.ts"

/** The earliest and the latest election deadline over many seeds, widened to multiples of 50 ms. */
const rangeOf = (maxElectionTimeout: number, options: Options = {}) => {
  const settings = { maxElectionTimeout }
  const all = Array.from({ length: 300 }, (_, seed) => node({ ...options, seed, settings }).electionDeadline / 50)
  return [50 * Math.floor(Math.min(...all)), 50 * Math.ceil(Math.max(...all))]
}

describe("maxElectionTimeout", () => {
  it("bounds the election timer, by default at two timeouts", () => {
    assert.deepStrictEqual([rangeOf(0), rangeOf(600), rangeOf(2000)], [[500, 1000], [500, 600], [500, 2000]])
  })

  it("lets a higher priority go first", () => {
    const ranked = {
      membership: Membership.make([{ id: "n1", address: "1" }, { id: "n2", address: "2", priority: 2 }])
    }
    assert.deepStrictEqual([rangeOf(600, ranked), rangeOf(2000, ranked)], [[1000, 1100], [2000, 3500]])
  })

  it("never undercuts the agreed timeout, on which leases rely", () => {
    const agreed = { membership: { ...membership(["n1", "n2"]), electionTimeout: 800 } }
    assert.deepStrictEqual([rangeOf(0, agreed), rangeOf(600, agreed)], [[800, 1600], [800, 900]])
  })
})
