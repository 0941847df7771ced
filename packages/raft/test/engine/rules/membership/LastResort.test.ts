import { assert, describe, it } from "@effect/vitest"
import {
  Describe,
  Engine,
  Explain,
  LastResort,
  Log,
  LogPosition,
  Membership,
  type Message,
  type State
} from "effect-raft/engine"
import {
  accepted,
  append,
  campaigning,
  chunk,
  described,
  flushed,
  granted,
  leading,
  membership,
  messages,
  node,
  outputLines,
  receiveMessage,
  step,
  timer
} from "../../../fixtures/Nodes.ts"

const epoch = 2 ** 32

const five = membership(["n1", "n2", "n3", "n4", "n5"])

const summary = (id: string, fields: Partial<LastResort.Summary> = {}): LastResort.Summary => ({
  id,
  term: 3,
  last: { term: 3, index: 9 },
  commit: 7,
  membership: five,
  ...fields
})

const planned = (...summaries: ReadonlyArray<LastResort.Summary>): LastResort.Plan => {
  const plan = LastResort.plan(summaries)
  if (typeof plan === "string") throw new Error(plan)
  return plan
}

const force = (state: State.State, plan: LastResort.Plan) =>
  step(state, {
    _tag: "ForceMembership",
    now: state.now,
    request: 7,
    term: plan.term,
    membership: plan.membership,
    last: plan.last
  })

const later = (state: State.State, milliseconds: number): State.State => ({ ...state, now: state.now + milliseconds })

/** The state after the state machine has restored the snapshot. */
const restored = (state: State.State): State.State =>
  step(state, { _tag: "Applied", now: state.now, index: state.snapshot.index })[0]

describe("an epoch", () => {
  it("is a range of terms that no earlier election can reach", () => {
    assert.deepStrictEqual([0, 1, epoch - 1, epoch, epoch + 1, 2 * epoch].map(LogPosition.epochOf), [0, 0, 0, 1, 1, 2])
    assert.deepStrictEqual([0, 7, epoch - 1, epoch, epoch + 9].map(LogPosition.nextEpoch), [
      epoch,
      epoch,
      epoch,
      2 * epoch,
      2 * epoch
    ])
  })

  it("can start two million times before terms exceed the safe integer range", () => {
    const last = LogPosition.nextEpoch((2 ** 21 - 2) * epoch)

    assert.isTrue(Number.isSafeInteger(last))
    assert.strictEqual(LogPosition.epochOf(last + 1), 2 ** 21 - 1)
  })
})

describe("a plan", () => {
  it("picks the most up-to-date log as leader, comparing the last term first", () => {
    const longer = summary("n1", { last: { term: 2, index: 40 } })
    const newer = summary("n2", { last: { term: 3, index: 5 } })

    assert.strictEqual(planned(longer, newer).leader, "n2")
    assert.strictEqual(planned(newer, longer).leader, "n2")
    assert.strictEqual(planned(summary("n1"), summary("n2", { last: { term: 3, index: 10 } })).leader, "n2")
  })

  it("makes the leader the sole voter and the other survivors learners until they catch up", () => {
    const plan = planned(summary("n1"), summary("n4"))

    assert.strictEqual(Describe.members(plan.membership), "n1 learners=n4+")
    assert.deepStrictEqual([plan.survivors, plan.lost], [["n1", "n4"], ["n2", "n3", "n5"]])
  })

  it("does not promote an existing learner", () => {
    const learning = { ...five, voters: ["n1", "n2", "n3", "n5"] }
    const plan = planned(summary("n1", { membership: learning }), summary("n4", { membership: learning }))

    assert.strictEqual(Describe.members(plan.membership), "n1 learners=n4")
  })

  it("lets a learner lead if no voter is left", () => {
    const learning = { ...five, voters: ["n1", "n2", "n3", "n5"] }

    assert.strictEqual(Describe.members(planned(summary("n4", { membership: learning })).membership), "n4")
  })

  it("ends a change in progress and removes the departing members", () => {
    const joint = {
      ...membership(["n1", "n4", "n5"]),
      outgoing: ["n1", "n2", "n3"],
      departing: [{ id: "n2", address: "n2" }, { id: "n3", address: "n3" }]
    }
    const plan = planned(summary("n1", { membership: joint }), summary("n2", { membership: joint, commit: 3 }))

    assert.deepStrictEqual(Describe.members(plan.membership), "n1")
    assert.sameMembers([...plan.lost], ["n3", "n4", "n5"])
    assert.deepStrictEqual([plan.membership.outgoing, plan.membership.departing], [[], []])
  })

  it("starts an epoch later than that of every survivor", () => {
    assert.strictEqual(planned(summary("n1"), summary("n2")).term, epoch)
    assert.strictEqual(planned(summary("n1"), summary("n2", { term: epoch + 4 })).term, 2 * epoch)
  })

  it("reports the committed index and the number of undecided entries", () => {
    const plan = planned(summary("n1", { commit: 4 }), summary("n2", { commit: 6, last: { term: 2, index: 8 } }))

    assert.deepStrictEqual(
      [plan.leader, plan.committed, plan.undecided, plan.last],
      ["n1", 6, 3, { term: 3, index: 9 }]
    )
  })

  it("does not count entries that the leader lacks as kept", () => {
    const plan = planned(summary("n1", { commit: 12 }), summary("n2", { commit: 12 }))

    assert.deepStrictEqual([plan.committed, plan.undecided], [9, 0])
  })

  it("reports possible loss of acknowledged entries only if a quorum is lost", () => {
    const four = membership(["n1", "n2", "n3", "n4"])
    const [half, other] = [summary("n1", { membership: four }), summary("n2", { membership: four })]

    assert.isTrue(planned(summary("n1"), summary("n2")).mayLose)
    assert.isFalse(planned(half, other).mayLose)
    assert.isTrue(planned(half).mayLose)
  })

  it("gives the leader a priority that lets it start an election after a restart", () => {
    const never = described({ n1: { priority: 0 }, n2: {}, n3: {} })
    const plan = planned(summary("n1", { membership: never }))

    assert.isTrue(Membership.mayLead(plan.membership, "n1"))
  })

  it("preserves the survivors' recorded attributes", () => {
    const known = described({ n1: { incarnation: 11, metadata: { zone: "a" } }, n2: { priority: 3 }, n3: {} })
    const { members } = planned(summary("n1", { membership: known })).membership

    assert.deepStrictEqual(members, [{ id: "n1", address: "n1", incarnation: 11, metadata: { zone: "a" } }])
  })

  const joint = { ...membership(["n1", "n2"]), outgoing: ["n3"], departing: [{ id: "n3", address: "n3" }] }
  const witness = described({ n1: { isWitness: true }, n2: {}, n3: {} })
  const newest = { term: 4, index: 1 }
  const rejections: ReadonlyArray<readonly [string, ReadonlyArray<LastResort.Summary>, string]> = [
    ["there are no survivors", [], "no survivors were given"],
    ["a survivor is listed twice", [summary("n1"), summary("n1")], "a survivor is listed twice"],
    ["a survivor is not a member", [summary("n1"), summary("n9")], "n9 is not a member"],
    [
      "a quorum remains",
      [summary("n1"), summary("n2"), summary("n3")],
      "a quorum of voters remains. It can elect a leader and change the membership"
    ],
    [
      "the best survivor is being removed",
      [summary("n1", { membership: joint }), summary("n3", { membership: joint, last: newest })],
      "n3 has the most up-to-date log but is being removed"
    ],
    [
      "the best survivor is a witness",
      [summary("n1", { membership: witness, last: newest })],
      "n1 has the most up-to-date log but is a witness and has no commands"
    ]
  ]
  for (const [when, summaries, why] of rejections) {
    it(`is rejected when ${when}`, () => {
      assert.strictEqual(LastResort.plan(summaries), why)
    })
  }
})

describe("a quorum that cannot elect a leader", () => {
  const three = membership(["n1", "n2", "n3"])
  const one = (id: string, fields: Partial<LastResort.Summary> = {}) => summary(id, { membership: three, ...fields })
  const end = { term: 3, index: 9 }
  const short = { term: 3, index: 6 }
  const cannot = "a quorum of voters remains. It can elect a leader and change the membership"

  it("recovers from its longest log, even on a corrupted disk", () => {
    const plan = planned(one("n2", { lost: end, last: { term: 3, index: 8 } }), one("n3", { last: short }))

    assert.deepStrictEqual([plan.leader, plan.damaged, plan.lost, plan.mayLose], ["n2", ["n2"], ["n1"], true])
    assert.strictEqual(Describe.members(plan.membership), "n2 learners=n3+")
  })

  it("recovers from an intact disk if no other log is longer", () => {
    const plan = planned(one("n1", { lost: end, last: short }), one("n2", { lost: end }), one("n3"))

    assert.deepStrictEqual([plan.leader, plan.damaged, plan.lost], ["n3", ["n1", "n2"], []])
    assert.isFalse(plan.mayLose, "n3 has every entry that the corrupted disks had")
  })

  it("recovers when a node lacks a committed entry that no other node has", () => {
    const lacking = one("n2", { last: short, lacks: { term: 3, index: 7 } })

    assert.isTrue(planned(lacking, one("n3", { last: short })).mayLose)
    const two = { last: short, membership: membership(["n2", "n3"]) }
    assert.isTrue(planned({ ...lacking, ...two }, one("n3", two)).mayLose)
    assert.strictEqual(LastResort.plan([lacking, one("n3")]), cannot)
  })

  it("starts an epoch after the epoch of an entry that a survivor lacks", () => {
    assert.strictEqual(planned(one("n2", { lacks: { term: epoch + 1, index: 9 } })).term, 2 * epoch)
  })

  it("recovers when it was removed by force and the nodes that continued are now lost", () => {
    const plan = planned(one("n2", { term: epoch }), one("n3", { term: epoch }))

    assert.deepStrictEqual([plan.lost, plan.mayLose, plan.term], [["n1"], true, 2 * epoch])
  })

  it("recovers when only a node with priority 0 has the latest entries", () => {
    const membership = described({ n1: {}, n2: {}, n3: { priority: 0 } })
    const [behind, newest] = [summary("n2", { membership, last: short }), summary("n3", { membership })]

    assert.deepStrictEqual([planned(behind, newest).leader, planned(behind, newest).mayLose], ["n3", false])
    assert.strictEqual(LastResort.plan([summary("n2", { membership }), newest]), cannot)
  })
})

describe("a survivor's summary", () => {
  it("includes only durable entries", () => {
    const state = node({ terms: [1, 1, 2], commit: 1 })
    const [written] = receiveMessage({ ...state, term: 2 }, append("n2", 2, [3, 2], [2, 2]), 1)

    assert.deepStrictEqual(LastResort.summarize(written), {
      id: "n1",
      term: 2,
      last: { term: 2, index: 3 },
      commit: 1,
      membership: membership(["n1", "n2", "n3"])
    })
    assert.deepStrictEqual(LastResort.summarize(flushed(written)[0]).last, { term: 2, index: 5 })
  })

  it("includes the entries that its disk has lost", () => {
    const lost = { index: 4, term: 2 }
    const state = { ...node({ terms: [1, 1] }), lost }

    assert.deepStrictEqual(LastResort.summarize(state).lost, lost)
    assert.deepStrictEqual(LastResort.summarize({ ...state, lost: undefined, lacks: lost }).lacks, lost)
  })

  it("includes the membership at its last durable entry", () => {
    const three = membership(["n1", "n2", "n3"])
    const other = { ...three, members: [...three.members, { id: "n4", address: "n4" }] }
    const moving = { ...append("n2", 1, [1, 1], [1]), memberships: [{ index: 2, membership: other }] }
    const [written] = receiveMessage(node({ terms: [1] }), moving, 1)

    assert.strictEqual(LastResort.summarize(written).membership.members.length, 3)
    assert.strictEqual(LastResort.summarize(flushed(written)[0]).membership.members.length, 4)
  })
})

/** The only survivor of n1, n2, n3, with two entries and commit index 1. */
const survivor = later(node({ terms: [1, 1], commit: 1 }), 600)
const plan = planned(LastResort.summarize(survivor))
const forced = force(survivor, plan)
const leader = flushed(forced[0])[0]

describe("a forced membership", () => {
  it("takes effect immediately, in the same write as the term and vote", () => {
    assert.deepStrictEqual(outputLines(forced[1]), [`write 1: term=${epoch} vote=n1 append=3@${epoch} members=3:n1`])
    assert.strictEqual(Describe.state(forced[0]), `n1@${epoch} leader last=3@${epoch} durable=2 commit=1 vote=n1`)
  })

  it("commits the survivor's entries and completes once it is durable", () => {
    const [after, outputs] = flushed(forced[0])

    assert.strictEqual(after.commit, 3)
    assert.include(outputLines(outputs), "change #7 is done with entry 3")
    assert.include(outputLines(outputs), "apply 2-3")
  })

  it("survives a restart unchanged", () => {
    const recovered = { hardState: { term: leader.term, votedFor: leader.votedFor }, log: leader.log }
    const [again] = Engine.start({ id: "n1", settings: leader.settings, seed: 2, now: 0, recovered })

    const [campaigning] = timer(again)
    assert.strictEqual(flushed(campaigning)[0].role._tag, "Leader")
    assert.strictEqual(campaigning.term, epoch + 1)
  })

  it("ends the repair of a leader whose disk lost the end of its log", () => {
    const damaged = { ...survivor, lost: { index: 5, term: 1 }, lacks: { index: 4, term: 1 } }
    const [after, outputs] = flushed(force(damaged, planned(LastResort.summarize(damaged)))[0])

    assert.deepStrictEqual(
      [after.role._tag, after.commit, after.lost, after.lacks],
      ["Leader", 3, undefined, undefined]
    )
    assert.match(outputLines(outputs).join("\n"), /repaired/)
  })

  it("lets the other survivors catch up and then vote", () => {
    const two = later(node({ terms: [1, 1], membership: five }), 600)
    const pair = planned(LastResort.summarize(two), { ...LastResort.summarize(two), id: "n4" })
    const [alone] = flushed(force(two, pair)[0])
    const [joint] = receiveMessage(alone, accepted("n4", epoch, 3))
    const [voting] = receiveMessage(flushed(joint)[0], accepted("n4", epoch, 4))

    assert.strictEqual(Describe.members(Log.membership(alone.log)), "n1 learners=n4+")
    assert.strictEqual(Describe.members(Log.membership(joint.log)), "n1 & n1,n4")
    assert.strictEqual(Describe.members(Log.membership(voting.log)), "n1,n4")
  })
})

describe("applying a plan", () => {
  const rejections: ReadonlyArray<readonly [string, State.State, LastResort.Plan, RegExp]> = [
    [
      "fails when the log has grown",
      { ...survivor, log: Log.append(survivor.log, [{ start: 3, term: 1 }], 3, []) },
      plan,
      /the log has changed since the plan was made/
    ],
    [
      "fails on a different node",
      later(node({ id: "n2", terms: [1, 1] }), 600),
      plan,
      /the plan is for a different node/
    ],
    [
      "twice",
      leader,
      { ...plan, last: { term: epoch, index: 3 } },
      /the plan predates the latest forced membership/
    ],
    [
      "fails while a leader is active",
      receiveMessage(survivor, append("n2", 1, [2, 1]))[0],
      plan,
      /a leader was active within the last election timeout/
    ],
    [
      "fails before a leader has had time to make contact",
      Engine.start({
        id: "n1",
        settings: survivor.settings,
        seed: 1,
        now: 0,
        recovered: { hardState: { term: 1, votedFor: undefined }, log: survivor.log }
      })[0],
      plan,
      /this node is the leader or has just started/
    ]
  ]
  for (const [when, state, plan, why] of rejections) {
    it(`${when}`, () => {
      const [after, outputs] = force(state, plan)

      assert.match(outputLines(outputs).join("\n"), new RegExp(`^change #7 refused: Invalid, .*${why.source}`))
      assert.strictEqual(after.log, state.log)
      assert.strictEqual(after.term, state.term)
    })
  }

  // The plan was missing summaries: the nodes presumed lost follow this leader.
  it("fails on a leader, which has a quorum or is about to step down", () => {
    const leads = leading({ terms: [1, 1], term: 1 })
    const [after, outputs] = force(leads, planned(LastResort.summarize(leads)))

    assert.match(outputLines(outputs).join("\n"), /refused: Invalid, a leader was active/)
    assert.strictEqual(after.term, leads.term)
  })

  it("succeeds after an election timeout without leader contact", () => {
    const withLeader = receiveMessage(survivor, append("n2", 1, [2, 1]))[0]
    const deposed = timer(leading({ terms: [1], term: 1 }), 2000)[0]
    const remaining = planned(LastResort.summarize(deposed))

    assert.strictEqual(force(later(withLeader, 500), plan)[0].role._tag, "Leader")
    assert.strictEqual(force(deposed, remaining)[0].term, epoch)
  })
})

describe("a node that returns after a forced removal", () => {
  const vote = (from: string, term: number): Message.RequestVote => ({
    _tag: "RequestVote",
    from,
    term,
    last: { index: 2, term: 1 },
    isTransfer: false
  })
  const returning = later(node({ id: "n2", terms: [1, 1] }), 5000)
  const epochReply: Message.Disowned = {
    _tag: "Disowned",
    from: "n1",
    term: epoch,
    reason: "Epoch",
    incarnation: undefined
  }
  const [fenced] = flushed(receiveMessage(returning, epochReply)[0])

  it("receives the leader's term in response to any message", () => {
    const request: Message.RequestPreVote = {
      _tag: "RequestPreVote",
      from: "n2",
      term: 1,
      last: { index: 2, term: 1 },
      round: 1
    }
    for (const message of [request, vote("n2", 2), append("n2", 1, [2, 1], [1], 3), accepted("n2", 1, 2)]) {
      const [after, outputs] = receiveMessage(leader, message)

      assert.deepStrictEqual(messages(outputs), [epochReply])
      assert.strictEqual(after, leader)
    }
  })

  it("is handled normally if it is in the leader's membership", () => {
    const two = later(node({ terms: [1, 1], membership: five }), 600)
    const pair = planned(LastResort.summarize(two), { ...LastResort.summarize(two), id: "n4" })
    const [alone] = flushed(force(two, pair)[0])
    const [, outputs] = receiveMessage(alone, vote("n4", 2))

    assert.deepStrictEqual(outputLines(outputs), ["→ n4 VoteReply refused"])
  })

  it("then starts no elections and grants no votes", () => {
    const [waited, nothing] = timer(fenced)
    const voter = later(fenced, 5000)
    const request = { _tag: "RequestPreVote", from: "n3", term: epoch, last: { index: 9, term: 1 }, round: 1 } as const

    assert.deepStrictEqual([fenced.term, waited.role._tag, nothing], [epoch, "Follower", []])
    assert.deepStrictEqual(
      outputLines(receiveMessage(voter, vote("n3", epoch + 1))[1]).at(-1),
      "→ n3 VoteReply refused (after write 2)"
    )
    assert.deepStrictEqual(outputLines(receiveMessage(voter, request)[1]), ["→ n3 PreVoteReply refused"])
    assert.strictEqual(
      receiveMessage(voter, { _tag: "TimeoutNow", from: "n3", term: epoch, last: { index: 2, term: 1 } })[0].role
        ._tag,
      "Follower"
    )
  })

  it("stays fenced after a restart, because the term is persisted", () => {
    const recovered = { hardState: { term: fenced.term, votedFor: undefined }, log: fenced.log }
    const [again] = Engine.start({ id: "n2", settings: fenced.settings, seed: 2, now: 0, recovered })

    assert.strictEqual(timer(again)[0].role._tag, "Follower")
  })

  it("can be the survivor of a second recovery if the nodes that continued are lost too", () => {
    const again = planned(LastResort.summarize(fenced))

    assert.isTrue(again.mayLose)
    assert.strictEqual(
      Describe.state(flushed(force(later(fenced, 5000), again)[0])[0]).split(" ")[0],
      `n2@${2 * epoch}`
    )
  })

  it("abandons an election in progress", () => {
    const candidate = campaigning(node({ id: "n2", terms: [1, 1] }))

    assert.strictEqual(receiveMessage(candidate, epochReply)[0].role._tag, "Follower")
    assert.strictEqual(receiveMessage(timer(returning)[0], epochReply)[0].role._tag, "Follower")
  })

  it("participates again once a leader has replicated an entry from the new epoch", () => {
    const [caughtUp] = flushed(receiveMessage(fenced, append("n1", epoch, [2, 1], [epoch]), 1)[0])

    assert.strictEqual(timer(caughtUp)[0].role._tag, "PreCandidate")
  })

  it("participates again after installing a snapshot from the new epoch", () => {
    const snapshot = { index: 5, term: epoch, membership: membership(["n1", "n2", "n3"]), size: 2, checksum: 1 }
    const message = chunk("n1", epoch, snapshot, 0, 2)
    const [installed] = step(fenced, { _tag: "Receive", now: fenced.now, message, batch: 1 })

    assert.strictEqual(timer(restored(flushed(installed)[0]))[0].role._tag, "PreCandidate")
  })

  it("explains why it starts no election", () => {
    assert.match(Explain.explain(fenced).reasons[0] ?? "", /an operator forced a membership while n2 was offline/)
  })
})

describe("a node that joins in a later epoch", () => {
  const early = {
    index: 2,
    term: 1,
    membership: membership(["n1", "n2", "n3"]),
    size: 2,
    checksum: 1
  }

  const empty = node({ id: "n6", voters: [] })
  const first = { _tag: "Receive", now: 0, message: chunk("n1", epoch, early, 0, 2), batch: 1 } as const
  const installed = restored(flushed(step(empty, first)[0])[0])
  const joining = {
    ...append("n1", epoch, [2, 1], [epoch, epoch, epoch]),
    memberships: [
      { index: 3, membership: membership(["n1"]) },
      { index: 4, membership: { ...membership(["n1", "n6"]), outgoing: ["n1"] } },
      { index: 5, membership: membership(["n1", "n6"]) }
    ]
  }
  const [caughtUp] = flushed(receiveMessage(installed, joining, 2)[0])

  it("participates after installing a snapshot from an earlier epoch and the entries after it", () => {
    assert.strictEqual(timer(installed)[0].role._tag, "Follower")
    assert.strictEqual(timer(caughtUp)[0].role._tag, "PreCandidate")
  })

  it("can be elected by the nodes of its epoch", () => {
    const candidate = flushed(campaigning(caughtUp))[0]

    assert.strictEqual(candidate.term, epoch + 1)
    assert.strictEqual(receiveMessage(candidate, granted("n1", epoch + 1))[0].role._tag, "Leader")
  })
})
