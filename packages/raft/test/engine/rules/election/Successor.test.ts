/** Tests the selection of a transfer target, and when a new leader accepts commands. */
import { assert, describe, it } from "@effect/vitest"
import { Describe, Engine, Explain, type Membership, type Message, type Output, type State } from "effect-raft/engine"
import * as FollowerStatus from "../../../../src/engine/data/FollowerStatus.ts"
import {
  accepted,
  append,
  applied,
  described,
  leading,
  node,
  receiveMessage,
  step,
  timer
} from "../../../fixtures/Nodes.ts"

const describeAll = (outputs: ReadonlyArray<Output.Output>) => outputs.map(Describe.output)

/** A reply that includes the member's status. */
const ready = (from: string, match: number, done = match, obstacle?: FollowerStatus.Obstacle): Message.AppendReply => ({
  ...accepted(from, 1, match),
  last: match + FollowerStatus.make(done, obstacle)
})

/** A leader that has received these replies. */
const after = (
  replies: ReadonlyArray<Message.AppendReply>,
  membership?: Membership.Membership
): State.State<State.Leader> => {
  const first = leading(membership && { membership })
  const updated = applied(replies.reduce((state, reply) => receiveMessage(state, reply)[0], first))
  return updated.role._tag === "Leader" ? { ...updated, role: updated.role } : assert.fail("the node is not the leader")
}

const block = (state: State.State, isBlocked = true) =>
  step(state, { _tag: "Applied", now: state.now, index: state.applied, isBlocked })

const five = { n1: {}, n2: {}, n3: {}, n4: {}, n5: {} }

describe("the transfer target", () => {
  it("has responded to the leader", () => {
    assert.isUndefined(Engine.successor(after([])))
    assert.strictEqual(Engine.successor(after([ready("n3", 1)])), "n3")
    const early = after([ready("n2", 1)])
    assert.strictEqual(Engine.successor(receiveMessage({ ...early, now: early.now + 500 }, ready("n3", 1))[0]), "n3")
  })

  it("is neither blocked on a version nor busy", () => {
    for (const obstacle of ["Work", "Release"] as const) {
      assert.strictEqual(Engine.successor(after([ready("n2", 1, 1, obstacle), ready("n3", 1, 0)])), "n3")
      assert.isUndefined(Engine.successor(after([ready("n2", 1, 1, obstacle)])))
    }
  })

  it("is a member known to be ready rather than one on a version that reports no status", () => {
    assert.strictEqual(Engine.successor(after([accepted("n2", 1, 1), ready("n3", 1, 0)])), "n3")
    assert.strictEqual(Engine.successor(after([accepted("n2", 1, 1), ready("n3", 1, 0, "Work")])), "n2")
  })

  it("has the highest applied index, then the highest priority", () => {
    const membership = described({ ...five, n4: { priority: 3 }, n5: { priority: 2 } })
    assert.strictEqual(Engine.successor(after([ready("n2", 1, 1), ready("n4", 1, 0)], membership)), "n2")
    assert.strictEqual(
      Engine.successor(after(["n2", "n3", "n4", "n5"].map((id) => ready(id, 1)), membership)),
      "n4"
    )
  })

  it("is never a witness, a learner or a member with priority 0", () => {
    const membership = described({ n1: {}, n2: { isWitness: true }, n3: { priority: 0 }, n4: {} })
    const voters = membership.voters.filter((id) => id !== "n4")
    assert.isUndefined(
      Engine.successor(after(["n2", "n3", "n4"].map((id) => ready(id, 1)), { ...membership, voters }))
    )
  })
})

describe("a leader that cannot serve requests", () => {
  it("transfers to the best member immediately, and to the next best if that fails", () => {
    const [transferring, outputs] = block(after([ready("n2", 1, 1), ready("n3", 1, 0)]))
    assert.include(describeAll(outputs), "→ n2 TimeoutNow last=1@1")

    const [updated] = receiveMessage(timer(transferring, transferring.now + 400)[0], ready("n2", 1))
    const [ignored] = timer(updated, updated.now + 100)
    assert.include(describeAll(receiveMessage(ignored, ready("n3", 1))[1]), "→ n3 TimeoutNow last=1@1")
  })

  it("backs off exponentially from a member that ignored a transfer, and resets after a long quiet period", () => {
    let [state] = block(after([ready("n2", 1)]))
    const sent: Array<number> = []
    for (let now = state.now; now < 20_000; now += 20) {
      const [later, early] = timer(state, now)
      const [updated, late] = receiveMessage(later, ready("n2", 1))
      if (describeAll([...early, ...late]).some((line) => line.includes("TimeoutNow"))) sent.push(now)
      state = updated
    }
    const delays = sent.slice(1).map((at, i) => at - (sent[i] ?? 0))
    // One election timeout for the transfer itself, plus the cooldown.
    assert.deepStrictEqual(delays.slice(0, 4), [1500, 2500, 4500, 8500])
  })

  it("keeps leading if no member is better, and stops transferring once its state machine recovers", () => {
    const [waiting, outputs] = block(after([ready("n2", 1, 1, "Release"), ready("n3", 1, 1, "Work")]))
    assert.deepStrictEqual([outputs, waiting.transfer], [[], undefined])
    const [working] = block(waiting, false)
    assert.isUndefined(receiveMessage(working, ready("n3", 1))[0].transfer)
  })

  it("transfers while replaying its log if another member has applied more", () => {
    const replaying = { ...after([]), applied: 0, tidings: { term: 1, commit: 1, at: 0 }, now: 500 }
    assert.isUndefined(receiveMessage(replaying, ready("n2", 1, 0))[0].transfer)
    assert.isUndefined(receiveMessage({ ...replaying, now: 499 }, ready("n2", 1))[0].transfer)
    assert.strictEqual(receiveMessage(replaying, ready("n2", 1))[0].transfer?.to, "n2")
  })
})

describe("a transfer requested by an operator", () => {
  const transfer = (state: State.State, to: string) =>
    step(state, { _tag: "TransferLeadership", now: state.now, request: 5, to, deadline: state.now + 5000 })

  it("waits for a busy target while the leader keeps accepting commands", () => {
    const [waiting, nothing] = transfer(after([ready("n3", 1, 0, "Work")]), "n3")
    assert.deepStrictEqual([nothing, Engine.takesCommands(waiting)], [[], true])
    assert.include(describeAll(receiveMessage(waiting, ready("n3", 1))[1]), "→ n3 TimeoutNow last=1@1")
  })

  it("blocks commands for at most an election timeout if the target never catches up", () => {
    const [longer] = step(after([ready("n3", 1)]), { _tag: "Propose", now: 0, batch: 8, count: 1 })
    const [waiting] = transfer(longer, "n3")
    const at = (millis: number) =>
      Engine.takesCommands(receiveMessage({ ...waiting, now: waiting.now + millis }, ready("n3", 1))[0])
    assert.deepStrictEqual([at(0), at(499), at(500)], [false, false, true])
  })
})

describe("a node that receives TimeoutNow", () => {
  const sent = (state: State.State) =>
    receiveMessage(state, { _tag: "TimeoutNow", from: "n2", term: 1, last: { index: 2, term: 1 } })[0]
  const following = receiveMessage(node({ terms: [1, 1], commit: 2 }), append("n2", 1, [2, 1], [], 2))[0]

  it("ignores it while busy", () => {
    const [stalled] = step(following, { _tag: "DiskStalled", now: following.now, isStalled: true })
    const late = { ...following, applied: 1, now: following.now + 500 }
    assert.deepStrictEqual([stalled, late, following].map((state) => sent(state).role._tag), [
      "Follower",
      "Follower",
      "Candidate"
    ])
  })

  it("accepts it while blocked on a version, then transfers to a member other than the previous leader", () => {
    const candidate = sent(block(following)[0])
    assert.deepStrictEqual([candidate.role._tag, candidate.reluctant?.map(({ id }) => id)], ["Candidate", ["n2"]])
  })
})

describe("a leaderless node that cannot serve requests", () => {
  /** When the node starts a pre-vote, in election timeouts. */
  const preVoteTime = (state: State.State) => {
    let current = state
    while (current.role._tag === "Follower") current = timer(current)[0]
    return current.now / 500
  }
  const long = Array.from({ length: 1100 }, () => 1)
  const restarted = (options: Parameters<typeof node>[0]) => ({ ...node(options), heardLeaderAt: 0 })

  it("defers to other nodes, and starts an election if none wins", () => {
    for (const seed of [1, 2, 3, 4, 5]) {
      const free = preVoteTime(restarted({ terms: [1, 1], commit: 2, seed }))
      const replaying = preVoteTime(restarted({ terms: long, seed }))
      const waiting = preVoteTime({ ...restarted({ terms: [1, 1], commit: 2, seed }), isBlocked: true })
      assert.isBelow(free, 2)
      for (const late of [replaying, waiting]) {
        assert.isAtLeast(late, 2)
        assert.isBelow(late, 4)
      }
    }
  })

  it("reports why it defers", () => {
    const { reasons: [why] } = Explain.explain({ ...restarted({ terms: long }), leader: undefined })
    assert.strictEqual(why, "n1 lets other nodes start an election first, because it is still applying its log")
  })

  it("uses the agreed election timeout if that is longer", () => {
    const membership = { ...described({ n1: {}, n2: {} }), electionTimeout: 2000 }
    assert.isAtLeast(preVoteTime(restarted({ terms: long, membership })), 8)
  })

  it("also defers to nodes with a lower priority", () => {
    const membership = described({ n1: { priority: 3 }, n2: { priority: 2 }, n3: {} })
    assert.isAtLeast(preVoteTime(restarted({ terms: long, membership })), 4)
  })

  it("does not defer as the sole voter", () => {
    assert.isBelow(preVoteTime(restarted({ terms: long, voters: ["n1"] })), 2)
  })
})

it("a leader accepts commands once it has applied the first entry of its term", () => {
  const elected = receiveMessage(leading(), accepted("n2", 1, 1))[0]
  assert.deepStrictEqual([elected, applied(elected), node()].map(Engine.takesCommands), [false, true, false])
  assert.isTrue(Engine.awaitsMachine(elected), "the driver must report that immediately")
  assert.isFalse(Engine.awaitsMachine(applied(elected)))
})
