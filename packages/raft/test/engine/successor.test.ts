/** Who leads next, and from when on a leader may take commands. */
import { assert, describe, it } from "@effect/vitest"
import { Describe, Engine, Explain, type Membership, type Message, type Output, type State } from "effect-raft/engine"
import * as FollowerStatus from "../../src/engine/data/FollowerStatus.ts"
import { accepted, append, applied, described, hear, leading, node, step, timer } from "../Nodes.ts"

const told = (outputs: ReadonlyArray<Output.Output>) => outputs.map(Describe.output)

/** The reply of a member that tells how far it is. */
const ready = (from: string, match: number, done = match, obstacle?: FollowerStatus.Obstacle): Message.AppendReply => ({
  ...accepted(from, 1, match),
  last: match + FollowerStatus.make(done, obstacle)
})

/** A leader that has heard these answers. */
const after = (
  replies: ReadonlyArray<Message.AppendReply>,
  membership?: Membership.Membership
): State.State<State.Leader> => {
  const first = leading(membership && { membership })
  const heard = applied(replies.reduce((state, reply) => hear(state, reply)[0], first))
  return heard.role._tag === "Leader" ? { ...heard, role: heard.role } : assert.fail("it does not lead")
}

const block = (state: State.State, isBlocked = true) =>
  step(state, { _tag: "Applied", now: state.now, index: state.applied, isBlocked })

const five = { n1: {}, n2: {}, n3: {}, n4: {}, n5: {} }

describe("the successor of a leader", () => {
  it("has answered", () => {
    assert.isUndefined(Engine.successor(after([])))
    assert.strictEqual(Engine.successor(after([ready("n3", 1)])), "n3")
    const early = after([ready("n2", 1)])
    assert.strictEqual(Engine.successor(hear({ ...early, now: early.now + 500 }, ready("n3", 1))[0]), "n3")
  })

  it("could answer: it waits for no release, and has no work to do first", () => {
    for (const obstacle of ["Work", "Release"] as const) {
      assert.strictEqual(Engine.successor(after([ready("n2", 1, 1, obstacle), ready("n3", 1, 0)])), "n3")
      assert.isUndefined(Engine.successor(after([ready("n2", 1, 1, obstacle)])))
    }
  })

  it("is known to be free rather than of a release that does not tell", () => {
    assert.strictEqual(Engine.successor(after([accepted("n2", 1, 1), ready("n3", 1, 0)])), "n3")
    assert.strictEqual(Engine.successor(after([accepted("n2", 1, 1), ready("n3", 1, 0, "Work")])), "n2")
  })

  it("has applied most, then has the highest priority", () => {
    const membership = described({ ...five, n4: { priority: 3 }, n5: { priority: 2 } })
    assert.strictEqual(Engine.successor(after([ready("n2", 1, 1), ready("n4", 1, 0)], membership)), "n2")
    assert.strictEqual(
      Engine.successor(after(["n2", "n3", "n4", "n5"].map((id) => ready(id, 1)), membership)),
      "n4"
    )
  })

  it("is no witness, no learner, and none with priority 0", () => {
    const membership = described({ n1: {}, n2: { isWitness: true }, n3: { priority: 0 }, n4: {} })
    const voters = membership.voters.filter((id) => id !== "n4")
    assert.isUndefined(
      Engine.successor(after(["n2", "n3", "n4"].map((id) => ready(id, 1)), { ...membership, voters }))
    )
  })
})

describe("a leader that could not answer", () => {
  it("asks the best member at once, and the next one if that does not take over", () => {
    const [asking, outputs] = block(after([ready("n2", 1, 1), ready("n3", 1, 0)]))
    assert.include(told(outputs), "→ n2 TimeoutNow last=1@1")

    const [heard] = hear(timer(asking, asking.now + 400)[0], ready("n2", 1))
    const [ignored] = timer(heard, heard.now + 100)
    assert.include(told(hear(ignored, ready("n3", 1))[1]), "→ n3 TimeoutNow last=1@1")
  })

  it("leaves a member in peace that has ignored it, for longer each time, until that has been quiet for long", () => {
    let [state] = block(after([ready("n2", 1)]))
    const asked: Array<number> = []
    for (let now = state.now; now < 20_000; now += 20) {
      const [later, early] = timer(state, now)
      const [heard, late] = hear(later, ready("n2", 1))
      if (told([...early, ...late]).some((line) => line.includes("TimeoutNow"))) asked.push(now)
      state = heard
    }
    const pauses = asked.slice(1).map((at, place) => at - (asked[place] ?? 0))
    // An election timeout for the request itself, and then the pause.
    assert.deepStrictEqual(pauses.slice(0, 4), [1500, 2500, 4500, 8500])
  })

  it("leads on if no member is better, and takes it back once its state machine works", () => {
    const [waiting, outputs] = block(after([ready("n2", 1, 1, "Release"), ready("n3", 1, 1, "Work")]))
    assert.deepStrictEqual([outputs, waiting.transfer], [[], undefined])
    const [working] = block(waiting, false)
    assert.isUndefined(hear(working, ready("n3", 1))[0].transfer)
  })

  it("hands over while it replays its log, if another member has got further", () => {
    const replaying = { ...after([]), applied: 0, tidings: { term: 1, commit: 1, at: 0 }, now: 500 }
    assert.isUndefined(hear(replaying, ready("n2", 1, 0))[0].transfer)
    assert.isUndefined(hear({ ...replaying, now: 499 }, ready("n2", 1))[0].transfer)
    assert.strictEqual(hear(replaying, ready("n2", 1))[0].transfer?.to, "n2")
  })
})

describe("a transfer that an operator wants", () => {
  const transfer = (state: State.State, to: string) =>
    step(state, { _tag: "TransferLeadership", now: state.now, request: 5, to, deadline: state.now + 5000 })

  it("waits for a member that has work to do, and the leader takes commands meanwhile", () => {
    const [waiting, nothing] = transfer(after([ready("n3", 1, 0, "Work")]), "n3")
    assert.deepStrictEqual([nothing, Engine.takesCommands(waiting)], [[], true])
    assert.include(told(hear(waiting, ready("n3", 1))[1]), "→ n3 TimeoutNow last=1@1")
  })

  it("holds up commands for no longer than an election timeout if the member never catches up", () => {
    const [longer] = step(after([ready("n3", 1)]), { _tag: "Propose", now: 0, batch: 8, count: 1 })
    const [waiting] = transfer(longer, "n3")
    const at = (millis: number) =>
      Engine.takesCommands(hear({ ...waiting, now: waiting.now + millis }, ready("n3", 1))[0])
    assert.deepStrictEqual([at(0), at(499), at(500)], [false, false, true])
  })
})

describe("a node that is asked to take over", () => {
  const asked = (state: State.State) =>
    hear(state, { _tag: "TimeoutNow", from: "n2", term: 1, last: { index: 2, term: 1 } })[0]
  const following = hear(node({ terms: [1, 1], commit: 2 }), append("n2", 1, [2, 1], [], 2))[0]

  it("does nothing while it has work to do", () => {
    const [stalled] = step(following, { _tag: "DiskStalled", now: following.now, isStalled: true })
    const late = { ...following, applied: 1, now: following.now + 500 }
    assert.deepStrictEqual([stalled, late, following].map((state) => asked(state).role._tag), [
      "Follower",
      "Follower",
      "Candidate"
    ])
  })

  it("does so while it waits for a release, and then looks for another one than that which has given up", () => {
    const candidate = asked(block(following)[0])
    assert.deepStrictEqual([candidate.role._tag, candidate.reluctant?.map(({ id }) => id)], ["Candidate", ["n2"]])
  })
})

describe("a node without a leader that could not answer", () => {
  /** When it asks for pre-votes, in election timeouts. */
  const standsAt = (state: State.State) => {
    let current = state
    while (current.role._tag === "Follower") current = timer(current)[0]
    return current.now / 500
  }
  const long = Array.from({ length: 1100 }, () => 1)
  const restarted = (options: Parameters<typeof node>[0]) => ({ ...node(options), heardLeaderAt: 0 })

  it("lets the others stand first, and stands if none of them has won", () => {
    for (const seed of [1, 2, 3, 4, 5]) {
      const free = standsAt(restarted({ terms: [1, 1], commit: 2, seed }))
      const replaying = standsAt(restarted({ terms: long, seed }))
      const waiting = standsAt({ ...restarted({ terms: [1, 1], commit: 2, seed }), isBlocked: true })
      assert.isBelow(free, 2)
      for (const late of [replaying, waiting]) {
        assert.isAtLeast(late, 2)
        assert.isBelow(late, 4)
      }
    }
  })

  it("says so", () => {
    const { reasons: [why] } = Explain.explain({ ...restarted({ terms: long }), leader: undefined })
    assert.strictEqual(why, "n1 lets the others stand for election first, because it still applies its log")
  })

  it("counts by the election timeout that the log names, if that is longer", () => {
    const membership = { ...described({ n1: {}, n2: {} }), electionTimeout: 2000 }
    assert.isAtLeast(standsAt(restarted({ terms: long, membership })), 8)
  })

  it("gives time to those with a lower priority", () => {
    const membership = described({ n1: { priority: 3 }, n2: { priority: 2 }, n3: {} })
    assert.isAtLeast(standsAt(restarted({ terms: long, membership })), 4)
  })

  it("waits for nobody if it votes alone", () => {
    assert.isBelow(standsAt(restarted({ terms: long, voters: ["n1"] })), 2)
  })
})

it("a leader may take commands once it has applied the first entry of its term", () => {
  const elected = hear(leading(), accepted("n2", 1, 1))[0]
  assert.deepStrictEqual([elected, applied(elected), node()].map(Engine.takesCommands), [false, true, false])
  assert.isTrue(Engine.awaitsMachine(elected), "the driver tells at once when that is so")
  assert.isFalse(Engine.awaitsMachine(applied(elected)))
})
