import { assert, describe, it } from "@effect/vitest"
import { Describe, Engine, Log, Settings, State } from "effect-raft/engine"
import * as Nodes from "../../../fixtures/Nodes.ts"
import {
  accepted,
  append,
  flushed,
  membership,
  node,
  type Options,
  receiveMessage,
  step,
  timer
} from "../../../fixtures/Nodes.ts"

const { electionTimeout, heartbeatInterval } = Settings.defaults
const lease = electionTimeout * 0.9

/** A new leader that has requested a lease since its first round. */
const leading = (options?: Options): State.State => Nodes.leasing(Nodes.leading(options))

/** A leader whose first entry was committed by a response to its first round. */
const committed = (): State.State => receiveMessage(leading(), accepted("n2", 1, 1, 1))[0]

const readAt = (state: State.State, now: number) => step(state, { _tag: "Read", now, read: 9, isLease: true })

const readResults = (state: State.State, now: number): ReadonlyArray<string> =>
  readAt(state, now)[1].filter((output) => output._tag === "ReadReady").map(Describe.output)

describe("a lease (§6.4.1)", () => {
  it("serves reads immediately for an election timeout, minus drift, after the round started", () => {
    const leader = committed()
    const end = leader.now + lease

    assert.deepStrictEqual(readResults(leader, end - 1), [`read #9 may be answered at 1 until ${end}`])
    assert.deepStrictEqual(readResults(leader, end), [])
  })

  it("starts with the round, however late the response arrives", () => {
    const roundStart = committed().now
    const beating = timer(committed(), roundStart + heartbeatInterval)[0]
    const late = { ...beating, now: roundStart + 300 }

    const [acknowledged] = receiveMessage(late, accepted("n2", 1, 1, 2))

    const end = roundStart + heartbeatInterval + lease
    assert.deepStrictEqual(readResults(acknowledged, roundStart + 300), [`read #9 may be answered at 1 until ${end}`])
  })

  it("serves a read that arrives in the same step as a membership change", () => {
    const [leader] = receiveMessage(committed(), accepted("n3", 1, 1, 1))
    const now = leader.now + heartbeatInterval
    // n3 does not acknowledge the next round.
    const [responded] = receiveMessage(timer(leader, now)[0], accepted("n2", 1, 1, 2))

    const [changed, outputs] = Engine.stepAll(responded, [
      { _tag: "Read", now, read: 9, isLease: true },
      {
        _tag: "ChangeMembership",
        now,
        request: 1,
        change: { _tag: "Demote", id: "n1" },
        expected: undefined,
        ignoresHealth: true
      }
    ])

    assert.deepStrictEqual(Log.membership(changed.log).voters, ["n2", "n3"])
    assert.isTrue(outputs.some(({ _tag }) => _tag === "ReadReady"))
  })

  it("needs a quorum: one response from four followers is not enough", () => {
    const five = leading({ voters: ["n1", "n2", "n3", "n4", "n5"] })
    const [one] = receiveMessage(five, accepted("n2", 1, 1, 1))
    assert.deepStrictEqual(readResults(one, one.now), [])
    const [two] = receiveMessage(one, accepted("n3", 1, 1, 1))
    assert.strictEqual(readResults(two, two.now).length, 1)
  })

  it("is invalid until an entry from the leader's own term is committed", () => {
    const [responded] = receiveMessage(leading({ terms: [1, 1], term: 1 }), accepted("n2", 2, 2, 1))
    assert.isBelow(responded.commit, 3)
    assert.deepStrictEqual(readResults(responded, responded.now), [])
  })

  it("is invalid during a leadership transfer and until a later entry is committed", () => {
    const leader = committed()
    const transferRequest = {
      _tag: "TransferLeadership",
      now: leader.now,
      request: 1,
      to: "n2",
      deadline: leader.now + 100
    } as const
    const [transferring] = step(leader, transferRequest)
    assert.deepStrictEqual(readResults(transferring, transferring.now), [])

    const [given] = step(transferring, { _tag: "Timer", now: leader.now + 100 })
    const [responded] = receiveMessage(given, accepted("n3", 1, 1, 2))
    assert.strictEqual(given.transfer, undefined)
    assert.deepStrictEqual(readResults(responded, responded.now), [])

    const [proposed] = step(responded, { _tag: "Propose", now: responded.now, batch: 1, count: 1 })
    const [later] = receiveMessage(flushed(proposed)[0], accepted("n3", 1, 2, 2))
    assert.strictEqual(later.commit, 2)
    assert.strictEqual(readResults(later, later.now).length, 1)
  })

  it("is invalid after a membership change until the new voters have responded", () => {
    const leader = committed()
    const member = { id: "n4", address: "n4" }
    const add = { _tag: "ChangeMembership", now: leader.now, request: 1, expected: undefined } as const
    const [changed] = step(leader, { ...add, change: { _tag: "AddLearner", member } })
    assert.deepStrictEqual(readResults(changed, changed.now), [])

    const [acknowledged] = receiveMessage(flushed(changed)[0], accepted("n2", 1, 2, 2))
    assert.strictEqual(readResults(acknowledged, acknowledged.now).length, 1)
  })

  it("falls back to ReadIndex while invalid", () => {
    const [transferring, outputs] = readAt(leading(), leading().now)
    assert.include(outputs.map(Describe.output).join("\n"), "→ n2 AppendEntries")
    assert.strictEqual(transferring.role._tag === "Leader" && transferring.role.reads.length, 1)
  })

  it("is honored by nodes that receive a later term from a node other than the candidate", () => {
    const [follower] = receiveMessage(node({ terms: [1] }), append("n2", 5, [1, 1]))
    const rejection = { _tag: "PreVoteReply", from: "n2", term: 6, round: 0, granted: false } as const
    const request = {
      _tag: "RequestVote",
      from: "n3",
      term: 6,
      last: { index: 9, term: 5 },
      isTransfer: false
    } as const
    const [requested] = receiveMessage(receiveMessage(follower, rejection)[0], request)

    assert.deepStrictEqual([requested.term, requested.votedFor], [6, undefined])
  })

  it("is honored by restarted nodes, which grant no votes for an election timeout", () => {
    const recovered = { hardState: { term: 1, votedFor: undefined }, log: Log.empty(membership(["n1", "n2", "n3"])) }
    const [again] = Engine.start({ id: "n1", settings: Settings.defaults, seed: 1, now: 1000, recovered })
    const request = {
      _tag: "RequestVote",
      from: "n2",
      term: 2,
      last: { term: 0, index: 0 },
      isTransfer: false
    } as const

    assert.deepStrictEqual(receiveMessage(again, request)[1], [])
    const [, outputs] = receiveMessage({ ...again, now: 1000 + electionTimeout }, request)
    assert.include(outputs.map(Describe.output).join("\n"), "granted")
  })
})

describe("a leader's request for a lease", () => {
  const waivers = ([, outputs]: ReturnType<typeof step>) =>
    outputs.flatMap((output) =>
      output._tag === "Send" && output.message._tag === "AppendEntries" ? [output.message.waivesLease === true] : []
    )

  /** Acknowledges the leader's latest round. */
  const acknowledged = (leader: State.State): State.State =>
    receiveMessage(leader, accepted("n2", 1, 1, State.isLeader(leader) ? leader.role.sequence : 0))[0]

  it("starts with the first lease read, which needs a round that did not waive the lease", () => {
    const idle = timer(acknowledged(Nodes.leading()))
    assert.deepStrictEqual(waivers(idle), [true, true])
    const { now } = idle[0]

    const first = readAt(idle[0], now)
    const [late] = receiveMessage(first[0], accepted("n2", 1, 1, 2))

    assert.deepStrictEqual(waivers(first), [false, false])
    assert.deepStrictEqual(readResults(late, now), [])
    assert.strictEqual(readResults(acknowledged(late), now).length, 1)
  })

  it("ends two election timeouts after the last lease read, and the lease is then void", () => {
    const start = acknowledged(Nodes.leading())
    let leader = acknowledged(readAt(start, start.now)[0])
    while (leader.now < start.now + 2 * electionTimeout) {
      const beat = timer(leader)
      const isIdle = beat[0].now >= start.now + 2 * electionTimeout
      assert.deepStrictEqual([...new Set(waivers(beat))], [isIdle])
      leader = acknowledged(beat[0])
    }

    assert.deepStrictEqual(readResults(leader, leader.now), [])
  })
})

describe("an optimistic read", () => {
  const read = { _tag: "Read", read: 9, isLease: true, isOptimistic: true } as const

  it("needs no round and requests no lease", () => {
    const [leader] = receiveMessage(Nodes.leading(), accepted("n2", 1, 1, 1))

    const [after, outputs] = step(leader, { ...read, now: leader.now })

    assert.deepStrictEqual([after.role, outputs.map(Describe.output)], [leader.role, ["read #9 may be answered at 1"]])
  })

  it("waits until the leader has committed an entry from its own term", () => {
    const leader = Nodes.leading()

    assert.isFalse(step(leader, { ...read, now: leader.now })[1].some(({ _tag }) => _tag === "ReadReady"))
  })

  it("on a follower is an optimistic request, which older leaders serve as a lease read", () => {
    const [follower] = receiveMessage(node({ terms: [1] }), append("n2", 1, [1, 1]))

    const [, [output]] = step(follower, { ...read, now: 0 })

    assert.deepInclude(output?._tag === "Send" && output.message, { isLease: true, isOptimistic: true })
  })
})
