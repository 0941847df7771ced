import { assert, describe, it } from "@effect/vitest"
import { Describe, Engine, Membership, Message } from "effect-raft/engine"
import { chunk, membership, node, snapshotReply } from "../../fixtures/Nodes.ts"

const entries = (fields: Partial<Message.AppendEntries>): Message.AppendEntries => ({
  _tag: "AppendEntries",
  from: "n2",
  term: 3,
  previous: { term: 1, index: 2 },
  last: 5,
  runs: [{ start: 3, term: 1 }, { start: 5, term: 3 }],
  memberships: [],
  commit: 5,
  sequence: 1,
  ...fields
})

const contradictions: Record<string, Partial<Message.AppendEntries>> = {
  "has fewer entries than it claims": { runs: [], last: 5 },
  "leaves a gap after previous": { runs: [{ start: 4, term: 1 }] },
  "has decreasing terms": { runs: [{ start: 3, term: 3 }, { start: 5, term: 2 }] },
  "has a term below that of previous": { previous: { term: 2, index: 2 } },
  "has a term above the sender's": { term: 2 },
  "starts a run past its end": { last: 4 },
  "puts a membership before its entries": { memberships: [{ index: 2, membership: Membership.none }] },
  "puts a membership past its end": { memberships: [{ index: 6, membership: Membership.none }] },
  "puts a membership into a heartbeat": { runs: [], last: 2, memberships: [{ index: 2, membership: Membership.none }] },
  "puts two memberships at one index": {
    memberships: [{ index: 4, membership: Membership.none }, { index: 4, membership: Membership.none }]
  },
  "has a nonzero term at index 0": { previous: { term: 1, index: 0 }, runs: [], last: 0 }
}

const snapshot = { index: 5, term: 3, membership: membership(["n1", "n2", "n3"]), size: 10, checksum: 7 }

const aboutSnapshots: Record<string, Message.Message> = {
  "is at index 0": chunk("n2", 3, { ...snapshot, index: 0 }, 0, 0),
  "has term 0": chunk("n2", 3, { ...snapshot, term: 0 }, 0, 0),
  "has a term above the sender's": chunk("n2", 2, snapshot, 0, 0),
  "has a negative offset": chunk("n2", 3, snapshot, -1, 1),
  "has a negative length": chunk("n2", 3, snapshot, 5, -1),
  "extends past the snapshot": chunk("n2", 3, snapshot, 8, 3),
  "has more bytes stored than received": snapshotReply("n2", 3, 5, 2, { stored: 3 }),
  "has a negative stored count": snapshotReply("n2", 3, 5, 2, { stored: -1 })
}

describe("an inconsistent message", () => {
  it("is distinguished from a consistent one", () => {
    assert.isTrue(Message.isConsistent(entries({})))
    assert.isTrue(Message.isConsistent(entries({ runs: [], last: 2 })))
    assert.isTrue(Message.isConsistent(entries({
      memberships: [{ index: 3, membership: Membership.none }, { index: 5, membership: Membership.none }]
    })))
    for (const [what, fields] of Object.entries(contradictions)) {
      assert.isFalse(Message.isConsistent(entries(fields)), what)
    }
  })

  it("about a snapshot is distinguished from a consistent one", () => {
    assert.isTrue(Message.isConsistent(chunk("n2", 3, snapshot, 0, 0)))
    assert.isTrue(Message.isConsistent(chunk("n2", 3, snapshot, 8, 2)))
    assert.isTrue(Message.isConsistent(chunk("n2", 3, { ...snapshot, size: 0 }, 0, 0)))
    assert.isTrue(Message.isConsistent(snapshotReply("n2", 3, 5, 2, { stored: 2 })))
    for (const [what, message] of Object.entries(aboutSnapshots)) {
      assert.isFalse(Message.isConsistent(message), what)
    }
  })

  it("is ignored: the node neither responds nor stops", () => {
    const before = node({ terms: [1, 1], term: 3, commit: 1 })
    for (const message of [...Object.values(contradictions).map(entries), ...Object.values(aboutSnapshots)]) {
      const [after, outputs] = Engine.step(before, { _tag: "Receive", now: 1, message, batch: undefined })
      assert.deepStrictEqual(outputs, [])
      assert.strictEqual(Describe.state(after), Describe.state(before))
    }
  })
})
