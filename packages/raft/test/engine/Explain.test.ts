import { assert, describe, it } from "@effect/vitest"
import { Explain, Membership, type State } from "effect-raft/engine"
import * as FollowerStatus from "../../src/engine/data/FollowerStatus.ts"
import {
  accepted,
  described,
  flushed,
  leading,
  node,
  receiveMessage,
  snapshotReply,
  step,
  timer
} from "../fixtures/Nodes.ts"

describe("the explanation of a missing leader", () => {
  it("lists the nodes that denied their vote, granted it or did not respond", () => {
    const [preCandidate] = timer(node({ term: 1 }))
    const round = preCandidate.role._tag === "PreCandidate" ? preCandidate.role.round : 0
    const [rejected] = receiveMessage(preCandidate, {
      _tag: "PreVoteReply",
      from: "n2",
      term: 1,
      round,
      granted: false
    })

    const { reasons } = Explain.explain({ ...rejected, now: rejected.now + 40 })

    assert.deepStrictEqual(reasons, [
      "n1 is in pre-vote in term 1. It needs a quorum of n1,n2,n3",
      "votes so far: n1",
      "n2 denied its vote 40 ms ago",
      "n3 has not responded"
    ])
  })

  it("names the voter for which a restarted node waits", () => {
    const [preCandidate] = timer(node({ terms: [1] }))
    const round = preCandidate.role._tag === "PreCandidate" ? preCandidate.role.round : 0
    const reply = { _tag: "PreVoteReply", from: "n2", term: 1, round, granted: false } as const

    assert.include(
      Explain.explain(receiveMessage(preCandidate, reply)[0]).reasons,
      "n1 has restarted, and lets n2 start an election first, because n2 may have a longer log"
    )
  })

  it("reports that a node is waiting to be added, is not a voter or has no known leader", () => {
    assert.match(Explain.explain(node({ voters: [] })).reasons[0] ?? "", /is waiting to be added/)
    assert.match(Explain.explain(node({ voters: ["n2", "n3"] })).reasons[0] ?? "", /is not a voter/)
    assert.match(Explain.explain(node()).reasons[0] ?? "", /has no known leader in term 0/)
  })

  it("gives both possible causes if no membership in the log includes the node", () => {
    assert.match(Explain.explain(node({ voters: ["n2", "n3"] })).reasons[0] ?? "", /was removed, or has not yet/)
  })

  it("reports that a node is missing a committed entry", () => {
    const lacking = { ...node(), lacks: { term: 1, index: 4 } }
    assert.match(
      Explain.explain(lacking).reasons[0] ?? "",
      /is missing committed entry 4@1. Until it has this entry, it does not start elections/
    )
  })

  it("reports a stalled disk", () => {
    const [stalled] = step(node(), { _tag: "DiskStalled", now: 0, isStalled: true })
    assert.match(Explain.explain(stalled).reasons[0] ?? "", /the disk of n1 is not responding/)
  })
})

describe("the explanation of an uncommitted entry", () => {
  it("lists the nodes that lack the entry and what they rejected", () => {
    const leader = leading({ terms: [1, 1], term: 1 })
    const { reasons } = Explain.explain({ ...leader, now: leader.now + 20 })

    assert.deepStrictEqual(reasons, [
      "n1 is the leader of term 2",
      "entry 3 is not yet durable on a quorum of n1,n2,n3",
      "n2 has not responded since n1 became leader",
      "n3 has not responded since n1 became leader"
    ])
  })

  it("reports entries as in flight while all voters respond, unless an entry is requested", () => {
    const [first] = receiveMessage(leading(), accepted("n2", 1, 1, 1))
    const [leader] = receiveMessage(first, accepted("n3", 1, 1, 1))
    const busy = { ...leader, log: { ...leader.log, last: 2 } }
    assert.match(Explain.explain(busy).reasons[1] ?? "", /up to 2 are in flight. All voters respond/)
    assert.match(Explain.explain(busy, 2).reasons[1] ?? "", /not yet durable/)
    assert.match(Explain.explain({ ...busy, now: busy.now + 60_000 }).reasons[1] ?? "", /not yet durable/)
  })

  it.each([
    { phase: "idle time", last: 1, millis: 60_000, expected: /in flight/ },
    { phase: "reads during one write", last: 2, millis: 5, expected: /in flight/ },
    { phase: "a stalled write", last: 2, millis: 60_000, expected: /not yet durable/ }
  ])("reports $expected after 100 heartbeat rounds of $phase", ({ expected, last, millis }) => {
    const acknowledge = (state: State.State, round: number) =>
      ["n2", "n3"].reduce((each, id) => receiveMessage(each, accepted(id, 1, 1, round))[0], state)
    const leader = acknowledge(leading(), 1)
    const role = leader.role._tag === "Leader" ? { ...leader.role, sequence: 100 } : assert.fail()
    const later = acknowledge({ ...leader, role, now: leader.now + millis, log: { ...leader.log, last } }, 100)
    assert.match(Explain.explain({ ...later, log: { ...later.log, last: 2 } }).reasons[1] ?? "", expected)
  })

  it("lists voters that respond to heartbeats but store no entries", () => {
    const [first] = receiveMessage(leading(), accepted("n2", 1, 1, 1))
    const [leader] = receiveMessage(first, accepted("n3", 1, 1, 1))
    const role = leader.role._tag === "Leader" ? leader.role : assert.fail()
    for (const stuck of [{ advancedAt: leader.now - 60_000 }, { readiness: FollowerStatus.make(1, "Work") }]) {
      const progress = role.progress.map((each) => ({ ...each, ...stuck }))
      const { members, reasons } = Explain.explain({
        ...leader,
        log: { ...leader.log, last: 2 },
        role: { ...role, progress }
      })
      assert.match(reasons.join(), /n2 has entries up to 1.*n3 has entries up to 1/)
      assert.deepStrictEqual(members.map(({ isAdvancing }) => isAdvancing), [false, false])
    }
  })

  it("reports a follower's stalled disk", () => {
    const { reasons } = Explain.explain({ ...leading(), role: { _tag: "Follower" }, leader: "n2", isStalled: true })
    assert.include(reasons, "the disk of n1 is not responding")
  })

  it("reports that the entry is committed or does not exist", () => {
    const [leader] = receiveMessage(leading(), accepted("n2", 1, 1, 1))
    assert.include(Explain.explain(leader).reasons, "entry 1 is committed")
    assert.include(Explain.explain(leader, 7).reasons, "there is no entry 7: the log ends at 1")
  })

  it("lists a node whose disk has lost acknowledged entries", () => {
    const [acknowledged] = receiveMessage(leading({ terms: [1] }), accepted("n2", 2, 2, 1))
    const [preCandidate] = step(acknowledged, { _tag: "Timer", now: acknowledged.now + 75 })
    const [leader] = receiveMessage(preCandidate, {
      ...accepted("n2", 2, 2, 2),
      accepted: false,
      last: 1,
      runs: [{ start: 1, term: 1 }]
    })

    const { members, reasons } = Explain.explain({ ...leader, now: leader.now + 30 })

    assert.include(reasons.join(), "n2 acknowledged entries up to 2 but was missing some of them 30 ms ago")
    assert.deepInclude(members[0], { id: "n2", match: 0, mode: "probe" })
  })

  it("shows the progress of each member", () => {
    const [leader] = receiveMessage(leading(), accepted("n2", 1, 1, 1))
    assert.deepStrictEqual(
      Explain.explain(leader).members.map(({ behind, id, isVoter, match }) => ({ behind, id, isVoter, match })),
      [{ id: "n2", isVoter: true, match: 1, behind: 0 }, { id: "n3", isVoter: true, match: 0, behind: 1 }]
    )
  })

  it("does not report a member that has not responded yet as having no entries", () => {
    const { members, reasons } = Explain.explain(leading({ terms: [1, 1, 1, 1], term: 1 }))
    assert.deepStrictEqual(members.map(({ behind, match }) => [match, behind]), [[0, 1], [0, 1]])
    assert.include(reasons, "n2 has not responded since n1 became leader")
  })

  it("reports that an entry from an earlier term waits for the leader's own entry (§3.6.2)", () => {
    const leader = leading({ terms: [1, 1], term: 1 })
    assert.include(
      Explain.explain(leader, 2).reasons,
      "entry 2 is from an earlier term, so it commits together with entry 3"
    )
  })
})

describe("advice about a member", () => {
  const members = ["n1", "n2", "n3"].map((id, i) => ({ id, address: id, incarnation: i + 1 }))
  const among = (ids: ReadonlyArray<string>, disks: Readonly<Record<string, number>> = {}) => {
    const known = members.filter(({ id }) => ids.includes(id))
    const membership = Membership.make(
      known.map((each) => ({ ...each, incarnation: disks[each.id] ?? each.incarnation }))
    )
    const leader = leading()
    const at = leader.now
    return {
      ...leader,
      log: { ...leader.log, boundary: { ...leader.log.boundary, membership }, memberships: [] },
      strangers: [{ id: "n3", incarnation: 9, at }],
      losses: [{ id: "n3", index: 1, at }]
    }
  }
  const advice = (state: ReturnType<typeof among>) => Explain.explain(state).reasons.join("\n")

  it("is given while it is a member", () => {
    assert.include(advice(among(["n1", "n2", "n3"])), "Remove n3 and add the node under a new id")
    assert.include(advice(among(["n1", "n2", "n3"])), "Check the disk of n3")
  })

  it("ends when the member is removed or its new disk is accepted", () => {
    assert.notInclude(advice(among(["n1", "n2"])), "n3")
    assert.notInclude(advice(among(["n1", "n2", "n3"], { n3: 9 })), "Remove n3")
  })
})

describe("the explanation of a snapshot transfer", () => {
  const rejected = {
    _tag: "AppendReply",
    from: "n2",
    term: 2,
    sequence: 1,
    accepted: false,
    match: 5,
    last: 0,
    runs: []
  } as const
  const compacted = { terms: [1, 1, 1, 1, 1], term: 1, boundary: 4, snapshot: 5, size: 600_000 }
  const viewOf = (state: Parameters<typeof Explain.explain>[0], id: string) =>
    Explain.explain(state).members.find((each) => each.id === id)

  it("shows how many bytes the member has stored", () => {
    const [probed] = receiveMessage(leading(compacted), rejected)
    const [sending] = receiveMessage(probed, snapshotReply("n2", 2, 5, 300_000, { stored: 262_144 }))

    assert.deepStrictEqual(viewOf(sending, "n2")?.snapshot, { stored: 262_144, size: 600_000 })
    assert.strictEqual(viewOf(sending, "n2")?.mode, "snapshot")
    assert.isUndefined(viewOf(sending, "n3")?.snapshot)
  })

  it("shows the entry that the member rejected", () => {
    const [probed] = receiveMessage(leading(compacted), rejected)

    assert.deepStrictEqual(viewOf({ ...probed, now: probed.now + 30 }, "n2")?.refused, { index: 5, ago: 30 })
  })
})

describe("the explanation of why a node starts no election", () => {
  const three = described({ n1: { priority: 0 }, n2: { isWitness: true }, n3: {} })

  it("lists the most important reason first", () => {
    const reasons = (id: string) => Explain.explain(node({ id, membership: three })).reasons

    assert.match(reasons("n1")[0] ?? "", /n1 has priority 0, so it does not start elections/)
    assert.match(reasons("n2")[0] ?? "", /n2 is a witness, so it does not start elections/)
    assert.match(reasons("n2")[1] ?? "", /n2's election timeout expires in \d+ ms/)
    assert.match(reasons("n3")[0] ?? "", /n3 has no known leader/)
  })

  it("reports a forced removal rather than a pending vote", () => {
    const fenced = { ...node({ voters: ["n2", "n3"] }), term: 2 ** 32 }

    assert.match(
      Explain.explain(fenced).reasons[0] ?? "",
      /is no longer a member. Replace it with a node that has a new id/
    )
  })
})

describe("a stalled disk", () => {
  it("makes a leader transfer leadership once, to the member with the longest log", () => {
    const [one] = receiveMessage(leading(), accepted("n2", 1, 1, 1))
    const [stalled, outputs] = step(one, { _tag: "DiskStalled", now: one.now, isStalled: true })

    assert.strictEqual(stalled.transfer?.to, "n2")
    assert.isTrue(outputs.some((output) => output._tag === "Send" && output.message._tag === "TimeoutNow"))
    assert.deepStrictEqual(timer(stalled, stalled.now)[1], [])
  })

  it("prevents a follower from starting an election until it recovers", () => {
    const [stalled] = step(node(), { _tag: "DiskStalled", now: 0, isStalled: true })
    const [waited] = timer(stalled)
    assert.strictEqual(waited.role._tag, "Follower")
    const [better] = step(waited, { _tag: "DiskStalled", now: waited.now, isStalled: false })
    assert.strictEqual(timer(better)[0].role._tag, "PreCandidate")
  })

  it("has no effect on a leader without a transfer target", () => {
    const alone = flushed(leading({ voters: ["n1"] }))[0]
    const [stalled] = step(alone, { _tag: "DiskStalled", now: alone.now, isStalled: true })
    assert.strictEqual(stalled.role._tag, "Leader")
    assert.strictEqual(stalled.transfer, undefined)
    assert.strictEqual(Membership.isSoleVoter(stalled.log.boundary.membership, "n1"), true)
  })
})

it("a follower reports its commit index as its own view, which may lag the leader's", () => {
  const follower = node({ term: 1 })
  const { reasons } = Explain.explain({ ...follower, leader: "n2", log: { ...follower.log, last: 10 } })
  assert.include(reasons[1], "as far as n1 knows, entry 0 is committed")
})

describe("the progress of a node that has been added", () => {
  const empty = node({ voters: [] })
  const contacted = { ...empty, leader: "n2", heardLeaderAt: empty.now }
  const receiving = { snapshot: { ...empty.snapshot, index: 9, size: 800 }, received: 200, writes: [] }

  it("includes the bytes of its snapshot, also between two leaders", () => {
    for (const state of [contacted, empty]) {
      const { catchUp, reasons } = Explain.explain({ ...state, receiving })
      assert.strictEqual(catchUp, "n1 has received 200 of 800 bytes (25%) of the leader's snapshot")
      assert.strictEqual(reasons.at(-1), catchUp)
    }
  })

  it("includes its entries, until the leader falls silent or the node is a member", () => {
    assert.strictEqual(Explain.explain(contacted).catchUp, "n1 is receiving the log from n2, and has 0 entries")
    assert.isUndefined(Explain.explain({ ...contacted, now: empty.now + empty.settings.electionTimeout }).catchUp)
    assert.isUndefined(Explain.explain({ ...contacted, log: node().log }).catchUp)
  })
})

describe("the explanation of an entry that is held back from a witness", () => {
  it("names the follower that must store it first, until that follower is reported down", () => {
    const members = ["n1", "n2", "n3"].map((id) => ({ id, address: id, ...(id === "n3" && { isWitness: true }) }))
    const leader = leading({ membership: Membership.make(members) })
    const [alone] = step(leader, { _tag: "Timer", now: leader.now, peerDown: "n2" })
    const waits = (state: State.State) => Explain.explain(state).reasons.filter((each) => each.includes("cannot lead"))

    assert.deepStrictEqual(waits(leader), ["n3 cannot lead, so it receives entry 1 only after n2"])
    assert.isEmpty(waits(alone))
  })
})
