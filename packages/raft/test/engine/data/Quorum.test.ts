import { assert, describe, it } from "@effect/vitest"
import { Membership, Quorum } from "effect-raft/engine"
import { membership } from "../../fixtures/Nodes.ts"

const nodes = ["n1", "n2", "n3", "n4", "n5"]

describe("a quorum", () => {
  for (const [size, needed] of [[1, 1], [2, 2], [3, 2], [4, 3], [5, 3]] as const) {
    it(`of ${size} is ${needed}`, () => {
      const of = membership(nodes.slice(0, size))

      const smallest = [0, 1, 2, 3, 4, 5].find((count) => Quorum.isMajority(of, nodes.slice(0, count)))
      assert.strictEqual(smallest, needed)
    })
  }

  it("has reached the highest value shared by a majority, in any order", () => {
    const values: Record<string, number> = { n1: 9, n2: 2, n3: 10, n4: 1, n5: 7 }
    const reached = [nodes, nodes.toReversed(), ["n3", "n5", "n1", "n4", "n2"]].map((voters) =>
      Quorum.reached({ ...Membership.none, voters }, (id) => values[id] ?? 0)
    )

    assert.deepStrictEqual(reached, [7, 7, 7])
  })

  it("needs a majority of both voter sets in a joint configuration (§4.3)", () => {
    const joint = { ...Membership.none, voters: ["n1", "n2", "n3"], outgoing: ["n3", "n4", "n5"] }

    assert.isFalse(Quorum.isMajority(joint, ["n1", "n2", "n3"]))
    assert.isFalse(Quorum.isMajority(joint, ["n3", "n4", "n5"]))
    assert.isTrue(Quorum.isMajority(joint, ["n1", "n3", "n4"]))
  })

  it("does not count non-voters", () => {
    assert.isFalse(Quorum.isMajority(membership(["n1", "n2", "n3"]), ["n1", "n8", "n9"]))
  })

  it("does not exist without voters", () => {
    assert.isFalse(Quorum.isMajority(membership([]), ["n1"]))
    assert.strictEqual(Quorum.reached(membership([]), () => 5), Number.NEGATIVE_INFINITY)
  })
})
