import { assert, describe, it } from "@effect/vitest"
import { Log, type Membership, type Message, type Output, type State } from "effect-raft/engine"
import {
  accepted,
  append,
  campaigning,
  described,
  flushed,
  granted,
  leading,
  leasing,
  membership,
  messages,
  node,
  outputLines,
  receiveMessage,
  step,
  timer
} from "../../../fixtures/Nodes.ts"

const read = (state: State.State, read = 9, isLease = false) =>
  step(state, { _tag: "Read", now: state.now, read, isLease })

const requests = (outputs: ReadonlyArray<Output.Output>): ReadonlyArray<Message.RequestRead> =>
  messages(outputs).filter((message) => message._tag === "RequestRead")

const roundOf = (outputs: ReadonlyArray<Output.Output>): number => requests(outputs)[0]?.round ?? Number.NaN

const reply = (round: number, fields: Partial<Message.ReadReply> = {}): Message.ReadReply => ({
  _tag: "ReadReply",
  from: "n2",
  term: 1,
  read: 9,
  round,
  index: 3,
  ...fields
})

const later = (state: State.State, milliseconds: number): State.State => ({ ...state, now: state.now + milliseconds })

/** A follower of n2 with three entries. */
const follower = receiveMessage(node({ terms: [1, 1, 1], commit: 1 }), append("n2", 1, [3, 1], [], 1))[0]

describe("a read on a non-leader", () => {
  const [requested, outputs] = read(follower)
  const round = roundOf(outputs)

  it("requests a read index from the leader and writes nothing", () => {
    assert.deepStrictEqual(outputLines(outputs), ["→ n2 RequestRead #9"])
    assert.deepStrictEqual(requests(read(follower, 9, true)[1]).map(({ isLease }) => isLease), [true])
  })

  it("is ready at the read index in the leader's reply", () => {
    const [after, replied] = receiveMessage(requested, reply(round))

    assert.deepStrictEqual(outputLines(replied), ["read #9 may be answered at 3"])
    assert.deepStrictEqual(after.forwarded, [])
  })

  it("completes once despite duplicate replies", () => {
    const [after] = receiveMessage(requested, reply(round))

    assert.deepStrictEqual(receiveMessage(after, reply(round))[1], [])
  })

  it("ignores a reply to a different read, including one from before a restart", () => {
    assert.deepStrictEqual(receiveMessage(requested, reply(round + 1))[1], [])
    assert.deepStrictEqual(receiveMessage(requested, reply(round, { read: 8 }))[1], [])
    assert.notStrictEqual(roundOf(read({ ...follower, seed: 77 })[1]), round)
    assert.notStrictEqual(roundOf(read(requested, 9)[1]), round)
  })

  it("accepts a reply from a former leader that still led after the read arrived", () => {
    const [pending] = timer(later(requested, 1000), 5000)

    assert.strictEqual(pending.role._tag, "PreCandidate")
    assert.deepStrictEqual(outputLines(receiveMessage(pending, reply(round))[1]), ["read #9 may be answered at 3"])
  })

  it("ignores a reply from an earlier term, whose leader may already have been deposed", () => {
    const [next] = receiveMessage(requested, append("n3", 2, [3, 1]))

    assert.deepStrictEqual(receiveMessage(next, reply(round))[1], [])
  })

  it("is retried after two heartbeat intervals without a reply", () => {
    const beat = (state: State.State, after: number) =>
      receiveMessage(later(state, after), append("n2", 1, [3, 1], [], 1))
    const [early, nothing] = beat(requested, 149)
    const [again, repeated] = beat(early, 1)
    const [, quiet] = beat(again, 75)

    assert.deepStrictEqual([requests(nothing), requests(quiet)], [[], []])
    assert.deepStrictEqual(requests(repeated), requests(outputs))
  })

  it("is retried immediately with a new leader", () => {
    const [, again] = receiveMessage(requested, append("n3", 2, [3, 1]))

    assert.include(outputLines(again).join("\n"), "→ n3 RequestRead #9")
  })

  it("waits while there is no leader", () => {
    const [waiting, nothing] = timer(requested)

    assert.deepStrictEqual(requests(nothing), [])
    assert.strictEqual(waiting.forwarded.length, 1)
  })

  it("is confirmed by a heartbeat round if this node becomes the leader", () => {
    const candidate = flushed(campaigning(later(requested, 2000)))[0]
    const [leads, outputs] = receiveMessage(candidate, granted("n3", candidate.term))
    const [committed] = receiveMessage(flushed(leads)[0], accepted("n3", leads.term, 4, 1))
    const [, confirmed] = receiveMessage(committed, accepted("n3", leads.term, 4, 2))

    assert.deepStrictEqual([leads.role._tag, leads.forwarded], ["Leader", []])
    assert.deepStrictEqual(requests(outputs), [])
    assert.include(outputLines(confirmed), "read #9 may be answered at 4")
  })

  it("fails without a known leader, and on a witness, which has no state", () => {
    const witness = node({ terms: [1], membership: described({ n1: { isWitness: true }, n2: {}, n3: {} }) })
    const [following] = receiveMessage(witness, append("n2", 1, [1, 1]))

    assert.deepStrictEqual(outputLines(read(node({ terms: [1] }))[1]), ["read #9 failed"])
    assert.deepStrictEqual(outputLines(read(following)[1]), ["read #9 failed"])
  })
})

describe("a leader that receives a read index request", () => {
  const leader = receiveMessage(leading(), accepted("n2", 1, 1))[0]
  const request = (fields: Partial<Message.RequestRead> = {}): Message.RequestRead => ({
    _tag: "RequestRead",
    from: "n3",
    term: 1,
    read: 5,
    round: 70,
    isLease: false,
    ...fields
  })
  const requested = receiveMessage(leader, request())

  it("first confirms its leadership in a new heartbeat round", () => {
    const [early, nothing] = receiveMessage(requested[0], accepted("n2", 1, 1, 1))
    const [, outputs] = receiveMessage(early, accepted("n2", 1, 1, 2))

    assert.deepStrictEqual(outputLines(requested[1]), [
      "→ n2 AppendEntries previous=1@1 commit=1 round=2",
      "→ n3 AppendEntries previous=0@0 commit=1 round=2"
    ])
    assert.deepStrictEqual(outputLines(nothing), [])
    assert.deepStrictEqual(messages(outputs), [{
      _tag: "ReadReply",
      from: "n1",
      term: 1,
      read: 5,
      round: 70,
      index: 1
    }])
  })

  it("replies with the commit index at the time of the request, and at least the first index of its term", () => {
    const older = leading({ terms: [1, 1, 1], term: 1 })
    const [waiting] = receiveMessage(older, request({ term: 2 }))
    const [confirmed, nothing] = receiveMessage(waiting, accepted("n2", 2, 3, 2))
    const [, outputs] = receiveMessage(confirmed, accepted("n2", 2, 4, 2))

    assert.notInclude(outputLines(nothing).join("\n"), "ReadReply")
    assert.include(outputLines(outputs), "→ n3 ReadReply #5 at 4")
  })

  it("ignores a duplicate request", () => {
    const [after, outputs] = receiveMessage(requested[0], request())

    assert.deepStrictEqual([after.role, outputs], [requested[0].role, []])
  })

  it("distinguishes requests by sender, handle and nonce", () => {
    const others = [request({ from: "n2" }), request({ read: 6 }), request({ round: 71 })]
    const [all] = others.reduce((current, message) => receiveMessage(current[0], message), requested)
    const [, outputs] = receiveMessage(all, accepted("n2", 1, 1, 9))

    assert.deepStrictEqual(outputLines(outputs), [])
    assert.strictEqual(messages(receiveMessage(all, accepted("n2", 1, 1, 5))[1]).length, 4)
  })

  it("replies immediately with a valid lease, and otherwise starts a heartbeat round", () => {
    const [, outputs] = receiveMessage(leasing(leader), request({ isLease: true }))
    const [, late] = receiveMessage(later(leasing(leader), 450), request({ isLease: true }))

    assert.deepStrictEqual(outputLines(outputs), ["→ n3 ReadReply #5 at 1"])
    assert.include(outputLines(late), "→ n2 AppendEntries previous=1@1 commit=1 round=2")
  })

  it("does not reply after stepping down, because the sender retries with the next leader", () => {
    const [after, outputs] = receiveMessage(requested[0], append("n2", 2, [1, 1]))

    assert.strictEqual(after.role._tag, "Follower")
    assert.deepStrictEqual(outputLines(outputs).filter((line) => line.includes("ead")), [])
  })

  it("fails its own reads on stepping down, because no other node retries them", () => {
    const [own] = read(requested[0], 4)

    assert.include(outputLines(receiveMessage(own, append("n2", 2, [1, 1]))[1]), "read #4 failed")
  })

  describe("and counts it towards the quorum", () => {
    const settings = { countsReadRequests: true }
    const counting = receiveMessage(leading({ settings }), accepted("n2", 1, 1))[0]
    const repliesAtOnce = (state: State.State, fields: Partial<Message.RequestRead> = {}) =>
      messages(receiveMessage(state, request(fields))[1]).some(({ _tag }) => _tag === "ReadReply")
    const five = ["n1", "n2", "n3", "n4", "n5"]

    it("replies without a round, also to a duplicate", () => {
      const [after, outputs] = receiveMessage(counting, request())

      assert.deepStrictEqual(outputLines(outputs), ["→ n3 ReadReply #5 at 1"])
      assert.deepStrictEqual(receiveMessage(after, request())[1], outputs)
    })

    it("does not reply before it has committed in its term", () => {
      assert.isFalse(repliesAtOnce(leading({ settings })))
    })

    it("does not reply to a request from another term", () => {
      for (const term of [0, 2]) assert.isFalse(repliesAtOnce(counting, { term }))
    })

    it.each<[string, Partial<Membership.Membership>, boolean]>([
      ["two voters", { voters: ["n1", "n3"] }, true],
      ["four voters", { voters: five.slice(0, 4) }, false],
      ["five voters", {}, false],
      ["a demoted sender", { voters: ["n1", "n2", "n4"] }, false],
      ["a demoted leader", { voters: ["n2", "n3", "n4"] }, false],
      ["a learner of a sole voter", { voters: ["n1"] }, true],
      ["a majority of the new voters only", { voters: ["n1", "n3"], outgoing: five }, false],
      ["a majority of the old voters only", { outgoing: ["n1", "n2", "n3"] }, false],
      ["both majorities", { voters: ["n1", "n3", "n4"], outgoing: ["n1", "n2", "n3"] }, true]
    ])("uses its latest membership: %s", (_, change, isQuorum) => {
      const entry = { index: 2, membership: { ...membership(five), ...change } }
      const log = Log.append(counting.log, [{ start: 2, term: 1 }], 2, [entry])

      assert.strictEqual(repliesAtOnce({ ...counting, log }), isQuorum)
    })
  })
})

describe("a non-leader that receives a read index request", () => {
  it("does not reply", () => {
    const request = { _tag: "RequestRead", from: "n3", term: 1, read: 5, round: 7, isLease: false } as const
    const candidate = campaigning(node())

    for (const state of [follower, timer(follower)[0], candidate]) {
      assert.deepStrictEqual(receiveMessage(state, request)[1], [])
    }
  })
})
