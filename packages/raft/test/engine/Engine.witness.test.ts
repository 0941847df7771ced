import { assert, describe, it } from "@effect/vitest"
import { Describe, Engine, Explain, Log, Membership, type Message, type State } from "effect-raft/engine"
import {
  accepted,
  append,
  campaigning,
  described,
  flushed,
  granted,
  leading,
  node,
  outputLines,
  receiveMessage,
  step,
  timer
} from "../fixtures/Nodes.ts"

/** n1 and n2 are full members. n3 is a witness: it stores only terms, and votes. */
const three = described({ n1: {}, n2: {}, n3: { isWitness: true } })

const started = (current: Membership.Membership, change: Membership.Change): Membership.Membership => {
  const result = Membership.begin(current, change)
  if (typeof result === "string") throw new Error(result)
  return result
}

const heartbeat = (state: State.State) => timer(state, state.now + 75)

describe("a witness", () => {
  const witness = node({ id: "n3", terms: [1, 1], membership: three, commit: 1 })

  it("votes and counts toward the commit quorum", () => {
    const vote = { _tag: "RequestVote", from: "n1", term: 2, last: { index: 2, term: 1 }, isTransfer: false } as const
    const candidate = flushed(campaigning(node({ membership: three })))[0]
    const leader = receiveMessage(candidate, granted("n3", 1))[0]

    assert.strictEqual(receiveMessage(witness, vote)[0].votedFor, "n1")
    assert.strictEqual(leader.role._tag, "Leader")
    assert.strictEqual(receiveMessage(flushed(leader)[0], accepted("n3", 1, 1))[0].commit, 1)
  })

  it("does not vote for a less up-to-date log", () => {
    const vote = { _tag: "RequestVote", from: "n1", term: 2, last: { index: 1, term: 1 }, isTransfer: false } as const

    assert.isUndefined(receiveMessage(witness, vote)[0].votedFor)
  })

  it("appends entries without their payloads", () => {
    const [after, outputs] = receiveMessage(witness, append("n1", 1, [2, 1], [1, 1], 1))

    assert.strictEqual(after.log.last, 4)
    assert.include(outputLines(outputs), "→ n1 AppendReply match=4 round=1 (after write 1)")
  })

  it("never starts an election, however long there is no leader", () => {
    const [after, outputs] = timer(witness)

    assert.deepStrictEqual([after.role._tag, outputs], ["Follower", []])
    assert.isAbove(Engine.deadline(after), after.now)
  })

  it("ignores TimeoutNow", () => {
    const requested =
      receiveMessage(witness, { _tag: "TimeoutNow", from: "n1", term: 1, last: { index: 2, term: 1 } })[0]

    assert.strictEqual(requested.role._tag, "Follower")
  })

  it("explains why it starts no election", () => {
    assert.match(Explain.explain(witness).reasons[0] ?? "", /n3 is a witness, so it does not start elections/)
  })

  it("is printed with a star", () => {
    assert.strictEqual(Describe.members(three), "n1,n2,n3*")
  })
})

describe("leadership", () => {
  const leader =
    receiveMessage(receiveMessage(leading({ membership: three }), accepted("n3", 1, 1))[0], accepted("n2", 1, 1))[0]
  const transfer = (state: State.State, to: string) =>
    step(state, { _tag: "TransferLeadership", now: state.now, request: 5, to, deadline: state.now + 500 })

  it("is not transferred to a witness", () => {
    assert.deepStrictEqual(outputLines(transfer(leader, "n3")[1]), ["transfer #5 failed: NotVoter"])
    assert.strictEqual(transfer(leader, "n2")[0].transfer?.to, "n2")
  })

  it("is not transferred to a witness on a disk stall, even if the witness has the longest log", () => {
    const [proposed] = step(leader, { _tag: "Propose", now: leader.now, batch: 1, count: 1 })
    const [ahead] = receiveMessage(proposed, accepted("n3", 1, 2))
    const [stalled] = step(ahead, { _tag: "DiskStalled", now: ahead.now, isStalled: true })

    assert.strictEqual(stalled.transfer?.to, "n2")
  })
})

describe("a membership with witnesses", () => {
  const member = (id: string, fields: Partial<Membership.Member> = {}): Membership.Member => ({
    id,
    address: id,
    ...fields
  })
  const invalidChanges: ReadonlyArray<readonly [string, Membership.Change, string]> = [
    [
      "in which only witnesses vote",
      { _tag: "Replace", members: [member("n1"), member("n3", { isWitness: true })], voters: ["n3"] },
      "no voter could become leader"
    ],
    [
      "in which no voter can start an election",
      { _tag: "Replace", members: [member("n1", { priority: 0 }), member("n2")], voters: ["n1"] },
      "no voter could become leader"
    ],
    ["that removes the last electable member", { _tag: "Remove", id: "n1" }, "no voter could become leader"],
    ["that demotes the last electable member", { _tag: "Demote", id: "n1" }, "no voter could become leader"],
    [
      "in which a member becomes a witness",
      { _tag: "Replace", members: [member("n1", { isWitness: true }), member("n2")], voters: ["n2"] },
      "n1 cannot be converted to or from a witness: remove it and add it under a new id"
    ],
    [
      "in which a witness becomes a full member",
      { _tag: "Replace", members: [member("n1"), member("n3")], voters: ["n1"] },
      "n3 cannot be converted to or from a witness: remove it and add it under a new id"
    ],
    [
      "with a non-integer priority",
      { _tag: "AddLearner", member: member("n4", { priority: 1.5 }) },
      "n4 has a priority that is not a non-negative integer"
    ],
    [
      "with a negative priority",
      { _tag: "AddLearner", member: member("n4", { priority: -1 }) },
      "n4 has a priority that is not a non-negative integer"
    ]
  ]
  const two = described({ n1: {}, n3: { isWitness: true } })
  for (const [what, change, why] of invalidChanges) {
    it(`${what} is rejected`, () => {
      assert.strictEqual(Membership.begin(two, change), why)
    })
  }

  it("is created by a normal membership change", () => {
    const witness = member("n4", { isWitness: true })
    const learning = started(membershipOf("n1", "n2"), { _tag: "AddVoter", member: witness })

    assert.strictEqual(Describe.members(learning), "n1,n2 learners=n4*+")
    assert.isTrue(Membership.isWitness(Membership.promote(learning, "n4"), "n4"))
    assert.isTrue(Membership.isWitness(started(two, { _tag: "Remove", id: "n3" }), "n3"), "also while it is departing")
  })
})

const membershipOf = (...ids: ReadonlyArray<string>): Membership.Membership =>
  Membership.make(ids.map((id) => ({ id, address: id })))

describe("a priority", () => {
  const priorities = described({
    n1: { priority: 3 },
    n2: {},
    n3: { priority: 2 },
    n4: { priority: 0 },
    n5: { priority: 9, isWitness: true }
  })

  it("defaults to 1, and its rank counts the distinct higher priorities of voters", () => {
    assert.deepStrictEqual(["n1", "n2", "n3", "n4", "n9"].map((id) => Membership.rank(priorities, id)), [0, 2, 1, 3, 2])
    // Large priority values must not cause long delays.
    const far = described({ n1: { priority: 100 }, n2: {}, n3: {} })
    assert.deepStrictEqual(["n1", "n2", "n3"].map((id) => Membership.rank(far, id)), [0, 1, 1])
    assert.deepStrictEqual(["n1", "n2"].map((id) => Membership.rank(membershipOf("n1", "n2"), id)), [0, 0])
  })

  it("of a non-voter delays no other member", () => {
    const learner = { ...priorities, voters: ["n2", "n3"] }

    assert.deepStrictEqual(["n2", "n3"].map((id) => Membership.rank(learner, id)), [1, 0])
  })

  it("prevents a member from starting elections only if it is 0", () => {
    assert.deepStrictEqual(
      ["n1", "n2", "n4", "n5", "n9"].map((id) => Membership.mayLead(priorities, id)),
      [true, true, false, false, true]
    )
  })

  it("delays a member's election by one election timeout per rank", () => {
    const waits = (id: string) =>
      Array.from({ length: 50 }, (_, seed) => Engine.deadline(node({ id, membership: priorities, seed })))

    const ranges = ["n1", "n3", "n2"].map((id) => [Math.min(...waits(id)), Math.max(...waits(id))] as const)
    ranges.forEach(([earliest, latest], i) => {
      assert.isAtLeast(earliest, 500 + 500 * i)
      assert.isBelow(latest, 1000 + 500 * i)
    })
  })

  it("of 0 does not prevent an election after TimeoutNow", () => {
    const never = node({ id: "n4", terms: [1], membership: priorities })
    const [waited] = timer(never)
    const [requested] = receiveMessage(never, { _tag: "TimeoutNow", from: "n1", term: 1, last: { index: 1, term: 1 } })

    assert.deepStrictEqual([waited.role._tag, requested.role._tag], ["Follower", "Candidate"])
    assert.match(Explain.explain(waited).reasons[0] ?? "", /n4 has priority 0, so it does not start elections/)
  })

  it("does not affect voting or being voted for", () => {
    const vote: Message.RequestVote = {
      _tag: "RequestVote",
      from: "n4",
      term: 2,
      last: { index: 1, term: 1 },
      isTransfer: true
    }

    assert.strictEqual(receiveMessage(node({ terms: [1], membership: priorities }), vote)[0].votedFor, "n4")
  })

  it("can be changed with immediate effect", () => {
    const leader = receiveMessage(leading(), accepted("n2", 1, 1))[0]
    const { members, voters } = described({ n1: { priority: 5 }, n2: {}, n3: {} })
    const [after] = step(leader, {
      _tag: "ChangeMembership",
      now: leader.now,
      request: 7,
      change: { _tag: "Replace", members, voters },
      expected: undefined
    })

    assert.strictEqual(Membership.rank(Log.membership(after.log), "n2"), 1)
    assert.strictEqual(heartbeat(after)[0].role._tag, "Leader")
  })
})
