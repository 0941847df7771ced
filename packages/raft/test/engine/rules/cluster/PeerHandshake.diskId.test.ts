import * as Script from "@effect-raft/testing/Script"
import { assert, describe, it } from "@effect/vitest"
import { Describe, Explain, Log, Membership, type Message, type State } from "effect-raft/engine"
import {
  accepted,
  append,
  campaigning,
  described,
  flushed,
  granted,
  leading,
  messages,
  node,
  outputLines,
  receiveMessage,
  step,
  timer
} from "../../../fixtures/Nodes.ts"

/** Delivers a message from a node with the given disk ID. */
const receiveFrom = (state: State.State, message: Message.Message, incarnation: number, batch?: number) =>
  step(state, { _tag: "Receive", now: state.now, message, batch, incarnation })

const disks = (state: State.State): string =>
  Log.membership(state.log).members.map(({ id, incarnation = "-" }) => `${id}:${incarnation}`).join(" ")

const later = (state: State.State, milliseconds: number): State.State => ({ ...state, now: state.now + milliseconds })

/** The leader of n1, n2, n3 on disk 11, with no other disk IDs recorded yet. */
const leader = leading({ incarnation: 11 })
const oneResponded = receiveFrom(leader, accepted("n2", 1, 1), 22)[0]
const recording = receiveFrom(oneResponded, accepted("n3", 1, 1), 33)[0]

/** Makes the whole log durable on all members. */
const agreed = (state: State.State): State.State =>
  (["n2", "n3"] as const).reduce((current, id) => {
    const disk = id === "n2" ? 22 : 33
    return receiveFrom(current, accepted(id, current.term, state.log.last), disk)[0]
  }, flushed(state)[0])

const recorded = agreed(recording)

const change = (state: State.State, change: Membership.Change, expected?: number) =>
  step(state, { _tag: "ChangeMembership", now: state.now, request: 7, change, expected })

const heartbeat = (state: State.State): State.State => timer(state, state.now + 75)[0]

describe("the members' disk IDs", () => {
  it("are recorded in one entry once all members have responded", () => {
    const outputs = receiveFrom(oneResponded, accepted("n3", 1, 1), 33)[1]

    assert.deepStrictEqual([disks(oneResponded), oneResponded.log.last], ["n1:- n2:- n3:-", 1])
    assert.strictEqual(disks(recording), "n1:11 n2:22 n3:33")
    assert.include(outputLines(outputs), "write 3: append=2@1 members=2:n1,n2,n3")
  })

  it("are recorded at the second heartbeat if some members have not responded", () => {
    const first = heartbeat(oneResponded)
    const second = heartbeat(first)

    assert.deepStrictEqual([disks(first), disks(second)], ["n1:- n2:- n3:-", "n1:11 n2:22 n3:-"])
  })

  it("are recorded again when another member responds", () => {
    const two = agreedBy("n2", heartbeat(heartbeat(oneResponded)))
    const [three] = receiveFrom(two, accepted("n3", 1, 2), 33)

    assert.deepStrictEqual([disks(two), disks(three)], ["n1:11 n2:22 n3:-", "n1:11 n2:22 n3:33"])
  })

  it("are recorded only once", () => {
    const idle = heartbeat(heartbeat(recorded))

    assert.deepStrictEqual([recorded.commit, idle.log.last], [2, 2])
  })

  it("are not recorded if the storage provides none", () => {
    const nameless = receiveFrom(receiveFrom(leading(), accepted("n2", 1, 1), 22)[0], accepted("n3", 1, 1), 33)[0]

    assert.strictEqual(heartbeat(heartbeat(nameless)).log.last, 1)
  })

  it("are recorded after the change in progress", () => {
    const [joint] = change(oneResponded, { _tag: "Remove", id: "n3" })
    const responded = receiveFrom(joint, accepted("n3", 1, 1), 33)[0]

    assert.strictEqual(disks(responded), "n1:- n2:-")
  })

  it("survive a change that omits them", () => {
    const members = ["n1", "n2", "n4"].map((id) => ({ id, address: `${id}:9` }))
    const [replaced] = change(recorded, { _tag: "Replace", members, voters: ["n1", "n2", "n4"] })

    assert.strictEqual(disks(replaced), "n1:11 n2:22 n3:33 n4:-")
  })
})

const agreedBy = (id: string, state: State.State): State.State =>
  receiveFrom(flushed(state)[0], accepted(id, state.term, state.log.last), 22)[0]

describe("a membership change while disk IDs are being recorded", () => {
  const remove: Membership.Change = { _tag: "Remove", id: "n3" }

  it("starts once they are committed", () => {
    const [waiting, nothing] = change(recording, remove)
    const after = agreed(waiting)

    assert.deepStrictEqual(outputLines(nothing), [])
    assert.strictEqual(Describe.members(Log.membership(waiting.log)), "n1,n2,n3")
    assert.strictEqual(Describe.members(Log.membership(after.log)), "n1,n2,n3 & n1,n2")
  })

  it("is the only change that can be queued", () => {
    const [waiting] = change(recording, remove)
    const [, outputs] = change(waiting, { _tag: "Remove", id: "n2" })

    assert.deepStrictEqual(outputLines(outputs), ["change #7 refused: Pending, another change is in progress"])
  })

  it("matches the expected membership, because no member has changed", () => {
    const [started] = change(recorded, remove, 0)
    const [, rejected] = change(recorded, remove, 1)

    assert.strictEqual(Describe.members(Log.membership(started.log)), "n1,n2,n3 & n1,n2")
    assert.deepStrictEqual(outputLines(rejected), [
      "change #7 refused: Stale, the current membership is from entry 0"
    ])
  })

  it("also matches it on a leader that received the entries from another leader", () => {
    // A decoded value is equal but never identical.
    const copy = structuredClone(recorded.log.memberships)
    const half = copy.map(({ index, membership }) => ({
      index,
      membership: Membership.record(
        { ...membership, members: membership.members.map(({ address, id }) => ({ address, id })) },
        (id) => (id === "n3" ? undefined : 11)
      )
    }))
    const [started] = change({ ...recorded, log: { ...recorded.log, memberships: structuredClone(half) } }, remove, 0)

    assert.strictEqual(Describe.members(Log.membership(started.log)), "n1,n2,n3 & n1,n2")
  })

  it("does not match if an address also changed", () => {
    const moved = recorded.log.memberships.map(({ index, membership }) => ({
      index,
      membership: { ...membership, members: membership.members.map((each) => ({ ...each, address: "elsewhere" })) }
    }))
    const [, outputs] = change({ ...recorded, log: { ...recorded.log, memberships: moved } }, remove, 0)

    assert.deepStrictEqual(outputLines(outputs), [
      "change #7 refused: Stale, the current membership is from entry 2"
    ])
  })

  it("fails without effect if the leader steps down before it starts", () => {
    const [waiting] = change(recording, remove)
    const [, outputs] = receiveMessage(waiting, append("n2", 2, [1, 1]))

    assert.include(outputLines(outputs), "change #7 refused: NotLeader, this node is not the leader")
  })

  it("is rejected if it has become invalid or expected a different membership", () => {
    const invalid = receiveFrom(
      flushed(change(recording, { _tag: "Remove", id: "n9" })[0])[0],
      accepted("n2", 1, 2),
      22
    )
    const stale = receiveFrom(flushed(change(recording, remove, 1)[0])[0], accepted("n2", 1, 2), 22)

    assert.include(outputLines(invalid[1]), "change #7 refused: Invalid, n9 is not a member")
    assert.include(outputLines(stale[1]), "change #7 refused: Stale, the current membership is from entry 0")
    assert.isUndefined(stale[0].role._tag === "Leader" ? stale[0].role.wanted : "no leader")
  })

  it("replicates to a removed learner until one election timeout after the removal commits", () => {
    const five = described({ n1: {}, n2: {}, n3: {} })
    const learning = { ...five, members: [...five.members, { id: "n4", address: "n4" }] }
    const [first] = receiveFrom(leading({ incarnation: 11, membership: learning }), accepted("n2", 1, 1), 22)
    const all = receiveFrom(receiveFrom(first, accepted("n3", 1, 1), 33)[0], accepted("n4", 1, 1), 44)[0]
    const [started] = receiveFrom(flushed(change(all, { _tag: "Remove", id: "n4" })[0])[0], accepted("n2", 1, 2), 22)
    const { role } = started

    assert.deepStrictEqual([started.commit, started.log.last, disks(started)], [2, 3, "n1:11 n2:22 n3:33"])
    const served = role._tag === "Leader" ? role.progress.find(({ id }) => id === "n4")?.servedUntil : undefined
    assert.strictEqual(served, Number.POSITIVE_INFINITY)
  })
})

describe("a node with a member's ID and a different disk", () => {
  const known = described({ n1: { incarnation: 11 }, n2: { incarnation: 22 }, n3: { incarnation: 33 } })
  const disowned = (incarnation: number, from = "n2", term = 5): Message.Disowned => ({
    _tag: "Disowned",
    from,
    term,
    reason: "Incarnation",
    incarnation
  })

  it("gets no vote, and its own vote does not count", () => {
    const voter = node({ terms: [1], membership: known })
    const vote = { _tag: "RequestVote", from: "n3", term: 9, last: { index: 1, term: 1 }, isTransfer: true } as const
    const candidate = flushed(campaigning(node({ membership: known, incarnation: 11 })))[0]

    const [requested, silence] = receiveFrom(voter, vote, 99)
    assert.deepStrictEqual([requested.term, requested.votedFor, outputLines(silence)], [1, undefined, []])
    assert.strictEqual(receiveFrom(candidate, granted("n3", 1), 99)[0].role._tag, "Candidate")
    assert.strictEqual(receiveFrom(candidate, granted("n3", 1), 33)[0].role._tag, "Leader")
  })

  it("gets no pre-vote response, and its own response does not count", () => {
    const voter = node({ terms: [1], membership: known })
    const [preCandidate] = timer(node({ membership: known }))
    const round = preCandidate.role._tag === "PreCandidate" ? preCandidate.role.round : 0
    const request = { _tag: "RequestPreVote", from: "n3", term: 1, last: { index: 1, term: 1 }, round } as const
    const response = { _tag: "PreVoteReply", from: "n3", term: 0, round, granted: true } as const

    assert.deepStrictEqual(outputLines(receiveFrom(voter, request, 99)[1]), [])
    assert.deepStrictEqual(outputLines(receiveFrom(voter, request, 33)[1]), ["→ n3 PreVoteReply granted"])
    assert.strictEqual(receiveFrom(preCandidate, response, 99)[0].role._tag, "PreCandidate")
    assert.strictEqual(receiveFrom(preCandidate, response, 33)[0].role._tag, "Candidate")
  })

  it("does not count toward commit or check-quorum, and the leader notifies it", () => {
    const [proposed] = step(recorded, { _tag: "Propose", now: recorded.now, batch: 8, count: 1 })
    const waiting = later(flushed(proposed)[0], 300)
    const [after, outputs] = receiveFrom(waiting, accepted("n2", 1, 3), 99)

    assert.strictEqual(after.commit, 2)
    assert.deepStrictEqual(after.role, waiting.role)
    assert.deepStrictEqual(messages(outputs), [{ ...disowned(99, "n1", 1) }])
    assert.strictEqual(receiveFrom(waiting, accepted("n2", 1, 3), 22)[0].commit, 3)
  })

  it("is notified only by the leader", () => {
    const follower = receiveMessage(node({ terms: [1], membership: known }), append("n2", 1, [1, 1]))[0]

    assert.deepStrictEqual(receiveFrom(follower, accepted("n3", 1, 1), 99)[1], [])
    assert.deepStrictEqual(receiveFrom(follower, append("n3", 7, [1, 1]), 99)[0].term, 1)
  })

  it("is listed once in explanations, with its latest disk ID", () => {
    const follower = node({ terms: [1], membership: known })
    const first = receiveFrom(follower, accepted("n3", 1, 1), 98)[0]
    const second = receiveFrom(later(first, 40), accepted("n3", 1, 1), 99)[0]

    assert.deepStrictEqual(second.strangers, [{ id: "n3", incarnation: 99, at: 40 }])
    const reason = "n3 connected with a different disk (99) 5 ms ago and is ignored. The new disk lacks its votes and "
      + "acknowledged entries. Remove n3 and add the node under a new id"
    assert.include(Explain.explain(later(second, 5)).reasons, reason)
  })

  it("stops only if the notice has its own disk ID", () => {
    const wiped = node({ id: "n3", incarnation: 99, voters: [] })

    assert.throws(() => receiveMessage(wiped, disowned(99)), /n2 has a different disk ID for n3, .* use another id/)
    assert.strictEqual(receiveMessage(wiped, disowned(98))[0].role._tag, "Follower")
    assert.strictEqual(receiveMessage(node({ id: "n3", voters: [] }), disowned(99))[0].role._tag, "Follower")
  })

  it("stops in any role", () => {
    const candidate = campaigning(node({ incarnation: 99 }))

    assert.throws(() => receiveMessage(leading({ incarnation: 99 }), disowned(99)), /has a different disk ID/)
    assert.throws(() => receiveMessage(candidate, disowned(99)), /has a different disk ID/)
    assert.throws(() => receiveMessage(timer(node({ incarnation: 99 }))[0], disowned(99)), /has a different disk ID/)
  })
})

describe("a member whose disk ID is not recorded yet", () => {
  it("is accepted with any disk", () => {
    const half = described({ n1: { incarnation: 11 }, n2: {}, n3: { incarnation: 33 } })
    const voter = node({ terms: [1], membership: half })
    const vote = { _tag: "RequestVote", from: "n2", term: 2, last: { index: 1, term: 1 }, isTransfer: false } as const

    assert.strictEqual(receiveFrom(voter, vote, 99)[0].votedFor, "n2")
    assert.strictEqual(
      receiveMessage(node({ terms: [1], membership: half }), { ...vote, from: "n3" })[0].votedFor,
      "n3"
    )
  })

  it("is accepted only with the first disk that the leader saw, which has acknowledged entries", () => {
    const [first] = receiveFrom(leader, accepted("n2", 1, 1), 21)
    const [second] = receiveFrom(receiveFrom(first, accepted("n2", 1, 1), 22)[0], accepted("n3", 1, 1), 33)

    assert.strictEqual(disks(second), "n1:11 n2:21 n3:33")
    assert.deepStrictEqual(second.strangers.map(({ id, incarnation }) => [id, incarnation]), [["n2", 22]])
  })
})

describe("a former member", () => {
  it("may rejoin with its disk, but on a wiped disk could elect a leader that lacks committed entries", () => {
    // n2 was partitioned before the disk IDs were recorded, so it counts n3's vote from any disk.
    const scenario = (rejoin: string) => `
> disks named
> node n1 n2 n3
> node n4 joins
> timeout n1
> deliver once
> deliver once
> deliver once
> deliver once
> isolate n2
> run 400
> change n1 replace n1,n2,n4
> run 1000
> propose n1 1
> run 200
> crash n3
> ${rejoin} n3
> cut n1→n3 n3→n1
> change n1 add-voter n3
> heal n2→n3 n3→n2
> timeout n2
> run 1000`

    assert.notInclude(Script.run(scenario("restart")), "✗")
    assert.include(Script.run(scenario("wipe")), "✗ invariant violated: a leader has all previously committed entries")
  })
})
