import { assert, describe, it } from "@effect/vitest"
import { Describe, Engine, type Input, Log, type Membership, type Output, type State } from "effect-raft/engine"
import {
  accepted,
  append,
  flushed,
  leading,
  membership,
  node,
  receiveMessage,
  step,
  timer
} from "../../../fixtures/Nodes.ts"

/** The leader of n1, n2, n3 with everything committed. */
const leader = receiveMessage(receiveMessage(leading(), accepted("n2", 1, 1))[0], accepted("n3", 1, 1))[0]

const change = (state: State.State, change: Membership.Change, request = 7, expected?: number) =>
  step(state, { _tag: "ChangeMembership", now: state.now, request, change, expected })

const later = (state: State.State, milliseconds: number): State.State => ({ ...state, now: state.now + milliseconds })

/** Makes the whole log durable on this node and on the given members. */
const caughtUp = (state: State.State, ...ids: ReadonlyArray<string>) => {
  const outputs: Array<Output.Output> = []
  let current = state
  const take = ([after, describeAll]: readonly [State.State, ReadonlyArray<Output.Output>]) => {
    current = after
    outputs.push(...describeAll)
  }
  take(flushed(current))
  for (const id of ids) take(receiveMessage(current, accepted(id, current.term, current.log.last)))
  return [current, outputs] as const
}

const describeAll = (outputs: ReadonlyArray<Output.Output>) => outputs.map(Describe.output)
const members = (state: State.State): string => Describe.members(Log.membership(state.log))
const tags = (outputs: ReadonlyArray<Output.Output>) => outputs.map(({ _tag }) => _tag)

const addVoter = (id: string): Membership.Change => ({ _tag: "AddVoter", member: { id, address: id } })
const remove = (id: string): Membership.Change => ({ _tag: "Remove", id })

describe("a membership change", () => {
  it("takes effect as a joint configuration as soon as it is appended", () => {
    const [after, outputs] = change(leader, remove("n3"))

    assert.strictEqual(members(after), "n1,n2,n3 & n1,n2")
    assert.include(describeAll(outputs), "write 3: append=2@1 members=2:n1,n2,n3 & n1,n2")
  })

  it("continues once both majorities have it, and completes when the new configuration commits", () => {
    const [started] = change(leader, remove("n3"))
    const [joint, one] = caughtUp(started, "n2")
    const [after, two] = caughtUp(joint, "n2")

    assert.strictEqual(members(joint), "n1,n2")
    assert.notInclude(tags(one), "ChangeDone")
    assert.include(describeAll(two), "change #7 is done with entry 3")
    assert.strictEqual(after.commit, 3)
  })

  it("takes a single step for a learner", () => {
    const [started] = change(leader, { _tag: "AddLearner", member: { id: "n4", address: "n4" } })
    const [after, outputs] = caughtUp(started, "n2")

    assert.strictEqual(members(after), "n1,n2,n3 learners=n4")
    assert.include(describeAll(outputs), "change #7 is done with entry 2")
  })

  it("is rejected by a non-leader", () => {
    const [, outputs] = change(node(), remove("n3"))

    assert.deepStrictEqual(describeAll(outputs), ["change #7 refused: NotLeader, this node is not the leader"])
  })

  it("is rejected without a write if it is invalid", () => {
    const [after, outputs] = change(leader, remove("n9"))

    assert.deepStrictEqual(describeAll(outputs), ["change #7 refused: Invalid, n9 is not a member"])
    assert.strictEqual(after.log, leader.log)
  })

  it("is rejected if the operator expected a different membership", () => {
    const [stale] = [change(leader, remove("n3"), 7, 1)[1]]
    const [fresh] = change(leader, remove("n3"), 7, 0)

    assert.deepStrictEqual(describeAll(stale), ["change #7 refused: Stale, the current membership is from entry 0"])
    assert.strictEqual(members(fresh), "n1,n2,n3 & n1,n2")
  })

  it("has an unknown outcome if the leader is deposed", () => {
    const [started] = change(leader, remove("n3"))
    const [after, outputs] = receiveMessage(started, append("n2", 2, [1, 1]))

    assert.include(describeAll(outputs), "change #7 may happen or not")
    assert.strictEqual(after.role._tag, "Follower")
  })
})

describe("a new voter", () => {
  const [waiting] = caughtUp(change(leader, addVoter("n4"))[0], "n2", "n3")

  it("does not vote, and its change does not complete, until it has caught up", () => {
    assert.strictEqual(members(waiting), "n1,n2,n3 learners=n4+")
    const [after, outputs] = caughtUp(waiting, "n2", "n3")

    assert.strictEqual(members(after), "n1,n2,n3 learners=n4+")
    assert.notInclude(tags(outputs), "ChangeDone")
  })

  it("is promoted after finishing a catch-up round within an election timeout", () => {
    const [after] = receiveMessage(later(waiting, 499), accepted("n4", 1, 2))

    assert.strictEqual(members(after), "n1,n2,n3 & n1,n2,n3,n4")
  })

  it("starts a new round up to the current last index if one took too long", () => {
    const alive = ["n2", "n3"].reduce((state, id) => receiveMessage(state, accepted(id, 1, 2))[0], later(waiting, 400))
    const [proposed] = step(alive, { _tag: "Propose", now: alive.now, batch: 8, count: 3 })
    const [late] = receiveMessage(later(proposed, 100), accepted("n4", 1, 2))
    const [inTime] = receiveMessage(later(late, 400), accepted("n4", 1, 5))

    assert.strictEqual(members(late), "n1,n2,n3 learners=n4+")
    assert.strictEqual(members(caughtUp(inTime, "n2", "n3")[0]), "n1,n2,n3,n4")
  })

  // It had the whole log before the others did, and has not responded since.
  it("is not promoted after an election timeout without a response, even if it caught up", () => {
    const [first] = receiveMessage(flushed(change(leader, addVoter("n4"))[0])[0], accepted("n4", 1, 2))
    const alive = ["n2", "n3"].reduce((state, id) => receiveMessage(state, accepted(id, 1, 1))[0], later(first, 400))
    const [silent] = receiveMessage(later(alive, 200), accepted("n2", 1, 2))
    const [acknowledged] = receiveMessage(silent, accepted("n4", 1, 2))

    assert.deepStrictEqual([silent, acknowledged].map(members), ["n1,n2,n3 learners=n4+", "n1,n2,n3 & n1,n2,n3,n4"])
  })

  it("yields to another change, and its own outcome is reported as unknown", () => {
    const [after, outputs] = change(waiting, remove("n3"), 9)

    assert.include(describeAll(outputs), "change #7 may happen or not")
    assert.strictEqual(members(after), "n1,n2,n3 & n1,n2 learners=n4+")
  })

  it("counts as contacted when it is added, however old the leader's term is", () => {
    const alive = ["n2", "n3"].reduce((state, id) => receiveMessage(state, accepted(id, 1, 1))[0], later(leader, 9000))
    const replaced = membership(["n1", "n4", "n5"])
    const [started] = change(alive, { _tag: "Replace", members: replaced.members, voters: replaced.voters })

    assert.strictEqual(timer(started, started.now + 499)[0].role._tag, "Leader")
    assert.strictEqual(timer(started, started.now + 500)[0].role._tag, "Follower")
  })

  // The entry was committed by a quorum of the three old voters, without the fourth.
  it("may be promoted in the same step that commits another entry", () => {
    const [proposed] = step(waiting, { _tag: "Propose", now: waiting.now, batch: 8, count: 1 })
    const inputs = [accepted("n2", 1, 3), accepted("n4", 1, 2)].map((message): Input.Input => ({
      _tag: "Receive",
      now: proposed.now,
      message,
      batch: undefined
    }))
    const [after] = Engine.stepAll(flushed(proposed)[0], inputs)

    assert.strictEqual(after.commit, 3)
    assert.strictEqual(members(after), "n1,n2,n3 & n1,n2,n3,n4")
  })
})

describe("a leader that is removed", () => {
  const [started] = change(leader, remove("n1"))
  const [joint] = caughtUp(started, "n2", "n3")
  const leaving = flushed(joint)[0]

  it("keeps leading without counting itself", () => {
    const [after] = receiveMessage(leaving, accepted("n2", 1, 3))

    assert.strictEqual(members(leaving), "n2,n3")
    assert.deepStrictEqual([after.role._tag, after.commit], ["Leader", 2])
  })

  it("announces the commit of its removal and steps down", () => {
    const [one] = receiveMessage(leaving, accepted("n2", 1, 3))
    const [after, outputs] = receiveMessage(one, accepted("n3", 1, 3))

    assert.strictEqual(after.role._tag, "Follower")
    assert.include(describeAll(outputs), "change #7 is done with entry 3")
    assert.include(describeAll(outputs), "→ n2 AppendEntries previous=3@1 commit=3 round=3")
  })

  it("may serve a read in its last step", () => {
    const [requested] = step(leaving, { _tag: "Read", now: leaving.now, read: 9, isLease: false })
    const [one] = receiveMessage(requested, accepted("n2", 1, 3, 4))
    const [after, outputs] = receiveMessage(one, accepted("n3", 1, 3, 4))

    assert.strictEqual(after.role._tag, "Follower")
    assert.include(describeAll(outputs), "read #9 may be answered at 2")
  })
})

describe("a removed member", () => {
  const [joint] = caughtUp(change(leader, remove("n3"))[0], "n2")
  const [removed] = caughtUp(joint, "n2")
  const sentTo = (outputs: ReadonlyArray<Output.Output>) =>
    outputs.flatMap((each) => each._tag === "Send" ? [each.to] : [])
  const propose = (state: State.State) => step(state, { _tag: "Propose", now: state.now, batch: 8, count: 1 })

  it("is replicated to for an election timeout after its removal commits", () => {
    const alive = receiveMessage(later(removed, 499), accepted("n2", 1, 3))[0]
    const gone = receiveMessage(later(alive, 1), accepted("n2", 1, 3))[0]

    assert.include(sentTo(timer(alive, alive.now)[1]), "n3")
    assert.deepStrictEqual(sentTo(propose(gone)[1]), ["n2"])
  })

  it("is replicated to while its removal is uncommitted", () => {
    const alive = receiveMessage(later(joint, 600), accepted("n2", 1, 2))[0]

    assert.include(sentTo(timer(alive, alive.now)[1]), "n3")
  })

  it("does not count toward a quorum", () => {
    const [proposed] = propose(removed)
    const [after] = receiveMessage(flushed(proposed)[0], accepted("n3", 1, 4))

    assert.strictEqual(after.commit, 3)
    assert.deepStrictEqual(receiveMessage(after, accepted("n9", 1, 4))[0].commit, 3)
  })
})

describe("the next leader", () => {
  const joint = { ...membership(["n1", "n2"]), outgoing: ["n1", "n2", "n3"], departing: [{ id: "n3", address: "n3" }] }
  const recovered = (): State.State => {
    const { settings } = node()
    const log = Log.append(node({ terms: [1] }).log, [{ start: 2, term: 1 }], 2, [{ index: 2, membership: joint }])
    return Engine.start({
      id: "n1",
      settings,
      seed: 1,
      now: 0,
      recovered: { hardState: { term: 1, votedFor: "n1" }, log }
    })[0]
  }
  const elected = (): State.State => {
    const [preCandidate] = timer(recovered())
    if (preCandidate.role._tag !== "PreCandidate") return preCandidate
    const reply = { _tag: "PreVoteReply", term: 1, round: preCandidate.role.round, granted: true } as const
    const candidate = ["n2", "n3"].reduce((state, from) => receiveMessage(state, { ...reply, from })[0], preCandidate)
    return receiveMessage(flushed(candidate)[0], { _tag: "VoteReply", from: "n2", term: 2, granted: true })[0]
  }

  it("completes an inherited change once an entry from its own term is committed", () => {
    const leads = elected()
    const [own] = caughtUp(leads, "n2")
    const [after] = caughtUp(own, "n2")

    assert.deepStrictEqual([leads, own].map(members), ["n1,n2,n3 & n1,n2", "n1,n2"])
    assert.deepStrictEqual([leads.log.last, own.log.last, after.commit], [3, 4, 4])
  })

  it("replicates to departing members", () => {
    const { role } = elected()
    assert.deepStrictEqual(role._tag === "Leader" ? role.progress.map(({ id }) => id) : [], ["n2", "n3"])
  })
})
