import { assert, it } from "@effect/vitest"
import { append, node, receiveMessage } from "../Nodes.ts"

it("a follower remembers the latest committed entry that it lacks, whatever the order of the leader's probes", () => {
  for (const probes of [[9, 5], [5, 9]]) {
    const { lacks } = probes.reduce(
      (state, index) => receiveMessage(state, append("n2", 1, [index, 1], [], 9))[0],
      node({ terms: [1, 1] })
    )
    assert.deepStrictEqual(lacks, { index: 9, term: 1 })
  }
})
