import { assert, describe, it } from "@effect/vitest"
import { Describe, Engine, type Message, type Output, type State } from "effect-raft/engine"
import {
  accepted,
  append,
  described,
  flushed,
  leading,
  leasing,
  node,
  receiveMessage,
  step,
  timer
} from "../../../fixtures/Nodes.ts"

/** The leader of n1, n2, n3, with all members caught up. */
const leader = receiveMessage(receiveMessage(leading(), accepted("n2", 1, 1))[0], accepted("n3", 1, 1))[0]

const transfer = (state: State.State, to: string, request = 5, within = 400) =>
  step(state, { _tag: "TransferLeadership", now: state.now, request, to, deadline: state.now + within })

const describeAll = (outputs: ReadonlyArray<Output.Output>) => outputs.map(Describe.output)

const propose = (state: State.State) => step(state, { _tag: "Propose", now: state.now, batch: 8, count: 1 })

const timeoutNow = (index: number, term: number, from = "n2"): Message.TimeoutNow => ({
  _tag: "TimeoutNow",
  from,
  term,
  last: { index, term }
})

it("a leader never transfers automatically to a member that could not commit without it", () => {
  const successor = (priority: number) => {
    const membership = described({ n1: {}, n2: { priority }, n3: { priority: 0 } })
    const acknowledged =
      receiveMessage(receiveMessage(leading({ membership }), accepted("n2", 1, 1))[0], accepted("n3", 1, 1))[0]
    return timer({ ...acknowledged, isStalled: true }, acknowledged.now)[0].transfer?.to
  }
  assert.deepStrictEqual([successor(1), successor(0)], ["n2", undefined])
})

describe("a leadership transfer", () => {
  it("sends TimeoutNow to a caught-up target immediately and only once", () => {
    const [transferring, outputs] = transfer(leader, "n3")
    const [, again] = timer(transferring, transferring.now + 75)

    assert.deepStrictEqual(describeAll(outputs), ["→ n3 TimeoutNow last=1@1"])
    assert.notInclude(describeAll(again).join("\n"), "TimeoutNow")
  })

  it("waits until the whole log is durable on the target", () => {
    const [longer] = flushed(propose(leader)[0])
    const [waiting, nothing] = transfer(longer, "n3")
    const [, outputs] = receiveMessage(waiting, accepted("n3", 1, 2))

    assert.deepStrictEqual(nothing, [])
    assert.include(describeAll(outputs), "→ n3 TimeoutNow last=2@1")
  })

  it("fails on a non-leader or for a non-voter, and succeeds immediately for the leader itself", () => {
    assert.deepStrictEqual(describeAll(transfer(node(), "n3")[1]), ["transfer #5 failed: NotLeader"])
    assert.deepStrictEqual(describeAll(transfer(leader, "n9")[1]), ["transfer #5 failed: NotVoter"])
    assert.deepStrictEqual(describeAll(transfer(leader, "n1")[1]), ["transfer #5 done: n1 leads"])
  })

  it("supersedes an earlier transfer", () => {
    const [longer] = flushed(propose(leader)[0])
    const [first] = transfer(longer, "n3")
    const [after, outputs] = transfer(first, "n2", 6)

    assert.deepStrictEqual(describeAll(outputs), ["transfer #5 failed: Superseded"])
    assert.strictEqual(after.transfer?.to, "n2")
  })

  it("is not superseded after TimeoutNow, because its outcome is still open", () => {
    const [sent] = transfer(leader, "n3")
    const [after, outputs] = transfer(sent, "n2", 6)

    assert.deepStrictEqual(describeAll(outputs), ["transfer #6 failed: Pending"])
    assert.strictEqual(after.transfer?.to, "n3")
  })

  it("times out at its deadline, and the leader accepts commands again", () => {
    const [transferring] = transfer(leader, "n3")
    const [early, nothing] = timer(transferring, transferring.now + 399)
    const [after, outputs] = timer(early, transferring.now + 400)

    assert.notInclude(describeAll(nothing).join("\n"), "transfer")
    assert.include(describeAll(outputs), "transfer #5 failed: Timeout")
    assert.deepStrictEqual([after.role._tag, after.transfer], ["Leader", undefined])
    assert.include(describeAll(propose(after)[1]), "accepted #8 as 2@1")
  })

  it("wakes the node at its deadline in any role", () => {
    const [transferring] = transfer(leader, "n3", 5, 10)
    const [deposed] = receiveMessage(transferring, {
      _tag: "RequestVote",
      from: "n3",
      term: 2,
      last: { index: 1, term: 1 },
      isTransfer: true
    })

    assert.strictEqual(Engine.deadline(transferring), transferring.now + 10)
    assert.strictEqual(Engine.deadline(deposed), transferring.now + 10)
    assert.include(describeAll(timer(deposed)[1]), "transfer #5 failed: Timeout")
  })

  it("completes when any new leader makes contact", () => {
    const [transferring] = transfer(leader, "n3")
    const [, wanted] = receiveMessage(transferring, append("n3", 2, [1, 1]))
    const [, other] = receiveMessage(transferring, append("n2", 2, [1, 1]))

    assert.include(describeAll(wanted), "transfer #5 done: n3 leads")
    assert.include(describeAll(other), "transfer #5 done: n2 leads")
  })

  it("does not complete on a newer term without a leader", () => {
    const [transferring] = transfer(leader, "n3")
    const vote: Message.RequestVote = {
      _tag: "RequestVote",
      from: "n3",
      term: 2,
      last: { index: 1, term: 1 },
      isTransfer: true
    }
    const [after, outputs] = receiveMessage(transferring, vote)

    assert.strictEqual(after.votedFor, "n3")
    assert.notInclude(describeAll(outputs).join("\n"), "transfer #5")
  })
})

describe("an aborted transfer", () => {
  const abort = (state: State.State) => step(state, { _tag: "AbortTransfer", now: state.now })
  const [longer] = flushed(propose(leader)[0])

  it("ends, and the leader accepts commands again", () => {
    const [after, outputs] = abort(transfer(longer, "n3")[0])

    assert.deepStrictEqual(describeAll(outputs), ["transfer #5 failed: Aborted"])
    assert.isUndefined(after.transfer)
    assert.include(describeAll(propose(after)[1]), "accepted #8 as 3@1")
    assert.notInclude(describeAll(receiveMessage(after, accepted("n3", 1, 2))[1]).join("\n"), "TimeoutNow")
  })

  it("ends even after TimeoutNow, but the lease stays invalid until a later entry is committed", () => {
    const [after, outputs] = abort(transfer(leasing(leader), "n3")[0])
    const read = (state: State.State) =>
      describeAll(step(state, { _tag: "Read", now: state.now, read: 9, isLease: true })[1]).filter((line) =>
        line.includes("until")
      )
    const [later] = receiveMessage(flushed(propose(after)[0])[0], accepted("n2", 1, 2))

    assert.deepStrictEqual(describeAll(outputs), ["transfer #5 failed: Aborted"])
    assert.deepStrictEqual([read(after), read(later).length], [[], 1])
  })

  it("is reported once, and the target may still win if TimeoutNow was sent", () => {
    const [after] = abort(transfer(leader, "n3")[0])
    const [deposed, outputs] = receiveMessage(after, append("n3", 2, [1, 1]))

    assert.deepStrictEqual(abort(after), [after, []])
    assert.strictEqual(deposed.leader, "n3")
    assert.notInclude(describeAll(outputs).join("\n"), "transfer")
  })

  it("also ends on a node that is no longer the leader", () => {
    const [sent] = transfer(leader, "n3")
    const vote = { _tag: "RequestVote", from: "n3", term: 2, last: { index: 1, term: 1 }, isTransfer: true } as const
    const [voter] = receiveMessage(sent, vote)

    assert.deepStrictEqual(describeAll(abort(voter)[1]), ["transfer #5 failed: Aborted"])
  })

  it("is a no-op if no transfer is in progress", () => {
    assert.deepStrictEqual(abort(leader), [leader, []])
    assert.deepStrictEqual(abort(node())[1], [])
  })
})

describe("commands during a transfer", () => {
  const narrow = receiveMessage(
    receiveMessage(leading({ settings: { maxEntriesPerMessage: 2 } }), accepted("n2", 1, 1))[0],
    accepted("n3", 1, 1)
  )[0]
  const longer = [1, 2, 3].reduce((state) => flushed(propose(state)[0])[0], narrow)

  it("are accepted while the target is far behind", () => {
    const [waiting] = transfer(longer, "n3")

    assert.include(describeAll(propose(waiting)[1]), "accepted #8 as 5@1")
  })

  it("are rejected once the target is nearly caught up, and after TimeoutNow", () => {
    const [near] = receiveMessage(transfer(longer, "n3")[0], accepted("n3", 1, 2))
    const [sent] = receiveMessage(near, accepted("n3", 1, 4))

    assert.deepStrictEqual(describeAll(propose(near)[1]), ["refused #8: Busy"])
    assert.isTrue(sent.transfer?.isAsked)
    assert.deepStrictEqual(describeAll(propose(sent)[1]), ["refused #8: Busy"])
  })

  it("are rejected if they change the membership", () => {
    const [waiting] = transfer(longer, "n3")
    const [, outputs] = step(waiting, {
      _tag: "ChangeMembership",
      now: waiting.now,
      request: 9,
      change: { _tag: "Remove", id: "n2" },
      expected: undefined
    })

    assert.deepStrictEqual(describeAll(outputs), ["change #9 refused: Pending, a leadership transfer is in progress"])
  })
})

describe("a node that receives TimeoutNow", () => {
  const following = receiveMessage(node({ terms: [1, 1] }), append("n2", 1, [2, 1]))[0]

  it("starts an election immediately and marks it as a transfer", () => {
    const [after, outputs] = receiveMessage(following, timeoutNow(2, 1))

    assert.strictEqual(Describe.state(after), "n1@2 candidate last=2@1 commit=0 vote=n1")
    assert.include(describeAll(outputs), "→ n3 RequestVote last=2@1 transfer (after write 1)")
  })

  it("ignores it if its log or term differs", () => {
    for (const message of [timeoutNow(1, 1), timeoutNow(3, 1), timeoutNow(0, 0)]) {
      const [after, outputs] = receiveMessage(following, message)

      assert.deepStrictEqual([Describe.state(after), outputs], [Describe.state(following), []])
    }
  })

  it("ignores it if it is not a voter", () => {
    const learner = node({ id: "n4", terms: [1, 1] })

    assert.strictEqual(receiveMessage(learner, timeoutNow(2, 1))[0].role._tag, "Follower")
  })

  it("gets responses from nodes that have an active leader", () => {
    const vote = { _tag: "RequestVote", from: "n3", term: 2, last: { index: 2, term: 1 } } as const

    assert.strictEqual(receiveMessage(following, { ...vote, isTransfer: false })[0].votedFor, undefined)
    assert.strictEqual(receiveMessage(following, { ...vote, isTransfer: true })[0].votedFor, "n3")
  })

  it("gets no vote if its log is behind", () => {
    const vote = { _tag: "RequestVote", from: "n3", term: 2, last: { index: 1, term: 1 }, isTransfer: true } as const

    assert.strictEqual(receiveMessage(following, vote)[0].votedFor, undefined)
  })
})
