import { assert, it } from "@effect/vitest"
import { append, node, receiveMessage } from "../../../fixtures/Nodes.ts"

it("a follower remembers the latest committed entry that it lacks, whatever the order of the leader's probes", () => {
  for (const probes of [[9, 5], [5, 9]]) {
    const { lacks } = probes.reduce(
      (state, index) => receiveMessage(state, append("n2", 1, [index, 1], [], 9))[0],
      node({ terms: [1, 1] })
    )
    assert.deepStrictEqual(lacks, { index: 9, term: 1 })
  }
})

it("a follower stops waiting for a lost entry once another entry has committed at its index", () => {
  const waiting = { ...node({ terms: [1, 1] }), lacks: { index: 2, term: 4 } }
  assert.isDefined(receiveMessage(waiting, append("n2", 1, [2, 1], [], 1))[0].lacks)
  assert.isUndefined(receiveMessage(waiting, append("n2", 1, [2, 1], [], 2))[0].lacks)
})
