import { assert, describe, it } from "@effect/vitest"
import { type Output, type State } from "effect-raft/engine"
import { accepted, append, flushed, leading, node, outputLines, receiveMessage, step } from "../../../fixtures/Nodes.ts"

const propose = (state: State.State, count: number, bytes?: number) =>
  step(state, { _tag: "Propose", now: state.now, batch: 8, count, ...(bytes !== undefined && { bytes }) })

const leads = (settings: NonNullable<Parameters<typeof leading>[0]>["settings"]): State.State => {
  const leader = leading({ settings: settings ?? {} })
  return receiveMessage(receiveMessage(leader, accepted("n2", 1, 1))[0], accepted("n3", 1, 1))[0]
}

const toN2 = (outputs: ReadonlyArray<Output.Output>): ReadonlyArray<string> =>
  outputLines(outputs).filter((line) => line.startsWith("→ n2")).map((line) => line.replace(/ commit.*/, ""))

describe("the entries in flight to a follower", () => {
  const megabyte = 1_000_000
  const narrow = leads({ maxBytesInFlight: 3 * megabyte })

  it("are limited by the byte window, which advances with acknowledgements", () => {
    const [sent, outputs] = propose(narrow, 10, 10 * megabyte)
    const [, more] = receiveMessage(sent, accepted("n2", 1, 3))

    assert.deepStrictEqual(toN2(outputs), ["→ n2 AppendEntries previous=1@1 entries=2-4@1"])
    assert.deepStrictEqual(toN2(more), ["→ n2 AppendEntries previous=4@1 entries=5-6@1"])
  })

  it("are a single entry if it is larger than the window", () => {
    const [, outputs] = propose(narrow, 2, 20 * megabyte)

    assert.deepStrictEqual(toN2(outputs), ["→ n2 AppendEntries previous=1@1 entries=2@1"])
  })

  it("are limited by count, however small they are", () => {
    const [sent, outputs] = propose(leads({ maxEntriesInFlight: 4, maxEntriesPerMessage: 3 }), 10, 10)
    const [, more] = receiveMessage(sent, accepted("n2", 1, 2))

    assert.deepStrictEqual(toN2(outputs), [
      "→ n2 AppendEntries previous=1@1 entries=2-4@1",
      "→ n2 AppendEntries previous=4@1 entries=5@1"
    ])
    assert.deepStrictEqual(toN2(more), ["→ n2 AppendEntries previous=5@1 entries=6@1"])
  })

  it("count as 0 bytes if their size is unknown", () => {
    const [, outputs] = propose(narrow, 10)

    assert.deepStrictEqual(toN2(outputs), ["→ n2 AppendEntries previous=1@1 entries=2-11@1"])
  })
})

describe("a leader at capacity", () => {
  it("rejects commands above the outstanding byte limit, and accepts them after applying", () => {
    const narrow = leads({ maxBytesOutstanding: 1000 })
    const [full, outputs] = propose(step(narrow, { _tag: "Applied", now: narrow.now, index: 1 })[0], 2, 900)
    const [committed] = receiveMessage(flushed(full)[0], accepted("n2", 1, 3))
    const [free] = step(committed, { _tag: "Applied", now: committed.now, index: 3 })

    assert.include(outputLines(outputs), "accepted #8 as 2-3@1")
    assert.deepStrictEqual(outputLines(propose(full, 1, 101)[1]), ["refused #8: Busy"])
    assert.include(outputLines(propose(full, 1, 100)[1]), "accepted #8 as 4@1")
    assert.deepStrictEqual(outputLines(propose(committed, 1, 101)[1]), ["refused #8: Busy"])
    assert.include(outputLines(propose(free, 1, 101)[1]), "accepted #8 as 4@1")
  })

  it("accepts a batch of any size if nothing is outstanding", () => {
    const narrow = leads({ maxBytesOutstanding: 1000 })
    const [full, outputs] = propose(narrow, 1, 1_000_000)

    assert.include(outputLines(outputs), "accepted #8 as 2@1")
    assert.deepStrictEqual(outputLines(propose(full, 1, 1)[1]), ["refused #8: Busy"])
  })

  it("rejects commands above the outstanding entry limit", () => {
    const narrow = leads({ maxEntriesOutstanding: 3 })

    assert.include(outputLines(propose(narrow, 2)[1]), "accepted #8 as 2-3@1")
    assert.deepStrictEqual(outputLines(propose(narrow, 3)[1]), ["refused #8: Busy"])

    // Otherwise an oversized batch could never be accepted.
    const [idle] = step(narrow, { _tag: "Applied", now: narrow.now, index: 1 })
    assert.include(outputLines(propose(idle, 5)[1]), "accepted #8 as 2-6@1")
  })
})

describe("the sizes of a follower's received entries", () => {
  it("are tracked, so that its window is correct if it becomes leader", () => {
    const message = append("n2", 1, [0, 0], [1, 1, 1, 1])
    const [whole] = step(node(), { _tag: "Receive", now: 0, message, batch: 1, bytes: 80_000 })

    assert.deepStrictEqual(whole.log.sizes, [{ index: 0, bytes: 0 }, { index: 4, bytes: 80_000 }])
  })

  it("include only the new entries of a message", () => {
    const message = append("n2", 1, [0, 0], [1, 1, 1, 1])
    const [part] = step(node({ terms: [1] }), { _tag: "Receive", now: 0, message, batch: 1, bytes: 80_000 })

    assert.deepStrictEqual(part.log.sizes, [{ index: 1, bytes: 0 }, { index: 4, bytes: 60_000 }])
  })
})
