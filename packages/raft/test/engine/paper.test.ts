import { assert, describe, it } from "@effect/vitest"
import { Describe, Engine, Log, type Message, type State } from "effect-raft/engine"
import * as Nodes from "../fixtures/Nodes.ts"

const { accepted, append, flushed, granted, receiveMessage, leading, messages, node, campaigning, step, timer } = Nodes

const outputLines = (outputs: Parameters<typeof messages>[0]) => outputs.map(Describe.output)

const requestVote = (from: string, term: number, index: number, lastTerm: number): Message.RequestVote => ({
  _tag: "RequestVote",
  from,
  term,
  last: { index, term: lastTerm },
  isTransfer: false
})

const roles: ReadonlyArray<readonly [string, State.State]> = [
  ["follower", node({ term: 1 })],
  ["pre-candidate", timer(node({ term: 1 }))[0]],
  ["candidate", flushed(campaigning(node({ term: 0 })))[0]],
  ["leader", leading({ term: 0 })]
]

describe("§3.3 Raft basics", () => {
  for (const [name, state] of roles) {
    it(`a ${name} that receives a newer term adopts it and becomes a follower`, () => {
      const [after, outputs] = receiveMessage(state, append("n2", 5, [0, 0]))

      assert.strictEqual(after.term, 5)
      assert.strictEqual(after.role._tag, "Follower")
      assert.strictEqual(after.leader, "n2")
      assert.include(outputLines(outputs).join("\n"), "term=5 vote=-")
    })

    it(`a ${name} ignores messages of an older term, and replies with the current term`, () => {
      const [after, outputs] = receiveMessage(state, append("n2", 0, [0, 0], [0], 1))

      assert.strictEqual(Describe.state(after), Describe.state(state))
      assert.deepStrictEqual(messages(outputs).map(({ _tag, term }) => [_tag, term]), [["AppendReply", 1]])
    })
  }
})

describe("§3.4 Leader election", () => {
  it("a node starts as a follower", () => {
    assert.strictEqual(node().role._tag, "Follower")
  })

  it("a node remains a follower while it receives messages from its leader", () => {
    const [received] = step(node(), { _tag: "Receive", now: 400, message: append("n2", 1, [0, 0]), batch: undefined })
    const [after, outputs] = timer(received, 899)

    assert.strictEqual(after.role._tag, "Follower")
    assert.deepStrictEqual(outputs, [])
  })

  it("a candidate increments its term, votes for itself and requests votes from all other nodes", () => {
    const [after, outputs] = flushed(campaigning(node({ term: 4 })))

    assert.strictEqual(Describe.state(after), "n1@5 candidate last=0@0 commit=0 vote=n1")
    assert.deepStrictEqual(outputs, [])
  })

  it("the election timeout is randomized between one and two times its configured value", () => {
    const waits = Array.from({ length: 200 }, (_, seed) => Engine.deadline(node({ seed })))

    assert.isAtLeast(Math.min(...waits), 500)
    assert.isBelow(Math.max(...waits), 1000)
    assert.isAbove(new Set(waits).size, 120)
  })

  it("a candidate wins with a majority of the votes, and not with fewer", () => {
    const voters = ["n1", "n2", "n3", "n4", "n5"]
    const candidate = flushed(campaigning(node({ voters })))[0]
    const [one] = receiveMessage(candidate, granted("n2", 1))
    const [again] = receiveMessage(one, granted("n2", 1))
    const [two] = receiveMessage(again, granted("n3", 1))

    assert.deepStrictEqual([one, again, two].map(({ role }) => role._tag), ["Candidate", "Candidate", "Leader"])
  })

  it("the vote of a node outside the membership does not count", () => {
    const candidate = flushed(campaigning(node()))[0]

    assert.strictEqual(receiveMessage(candidate, granted("n9", 1))[0].role._tag, "Candidate")
  })

  it("a node votes once per term, for the first candidate, and repeats that vote on a retry", () => {
    const [voted] = receiveMessage(node({ term: 1 }), requestVote("n2", 2, 0, 0))
    const [other, rejection] = receiveMessage(voted, requestVote("n3", 2, 9, 1))
    const [, repeated] = receiveMessage(other, requestVote("n2", 2, 0, 0))

    assert.deepStrictEqual(outputLines(rejection), ["→ n3 VoteReply refused (after write 2)"])
    assert.deepStrictEqual(outputLines(repeated), ["→ n2 VoteReply granted (after write 2)"])
  })

  it("a candidate that receives a message from the leader of its term follows it and keeps its vote", () => {
    const candidate = flushed(campaigning(node()))[0]
    const [after] = receiveMessage(candidate, append("n2", 1, [0, 0]))

    assert.strictEqual(Describe.state(after), "n1@1 follower last=0@0 commit=0 vote=n1 leader=n2")
  })

  it("a follower that has not voted grants no vote in a term whose leader it knows", () => {
    const [follower] = receiveMessage(node({ term: 1 }), append("n2", 1, [0, 0]))
    // A request that follows a transfer is exempt from the check for an active leader.
    const [after, outputs] = receiveMessage(follower, { ...requestVote("n3", 1, 0, 0), isTransfer: true })

    assert.deepStrictEqual([after.leader, after.votedFor], ["n2", undefined])
    assert.deepInclude(messages(outputs)[0], { _tag: "VoteReply", granted: false })
  })

  it("a candidate that gets no responses retries later", () => {
    const candidate = flushed(campaigning(node()))[0]
    const [after, outputs] = timer(candidate)

    assert.strictEqual(after.role._tag, "PreCandidate")
    assert.deepStrictEqual(messages(outputs).map(({ _tag }) => _tag), ["RequestPreVote", "RequestPreVote"])
    assert.isAbove(Engine.deadline(after), after.now)
  })

  it("a new leader immediately sends an entry of its own term", () => {
    const candidate = flushed(campaigning(node()))[0]
    const [, outputs] = receiveMessage(candidate, granted("n2", 1))

    assert.deepStrictEqual(outputLines(outputs), [
      "write 2: append=1@1",
      "→ n2 AppendEntries previous=0@0 entries=1@1 commit=0 round=1",
      "→ n3 AppendEntries previous=0@0 entries=1@1 commit=0 round=1"
    ])
  })

  it("a candidate of an older term gets no vote, and receives the current term", () => {
    const [after, outputs] = receiveMessage(node({ term: 3 }), requestVote("n2", 2, 9, 2))

    assert.deepStrictEqual([after.term, after.votedFor], [3, undefined])
    assert.deepStrictEqual(messages(outputs), [{ _tag: "VoteReply", from: "n1", term: 3, granted: false }])
  })

  it("a leader without new entries sends one message per heartbeat interval", () => {
    const leader = leading()
    const [early, silence] = timer(leader, leader.now + 74)
    const [, heartbeat] = timer(early, leader.now + 75)

    assert.deepStrictEqual(silence, [])
    assert.deepStrictEqual(messages(heartbeat).map(({ _tag }) => _tag), ["AppendEntries", "AppendEntries"])
  })
})

describe("§3.5 Log replication", () => {
  it("a leader appends a command to its log and replicates it", () => {
    const [caughtUp] = receiveMessage(leading(), accepted("n2", 1, 1))
    const [, outputs] = step(caughtUp, { _tag: "Propose", now: caughtUp.now, batch: 7, count: 2 })

    assert.deepStrictEqual(outputLines(outputs), [
      "accepted #7 as 2-3@1",
      "write 3: append=2-3@1",
      "→ n2 AppendEntries previous=1@1 entries=2-3@1 commit=1 round=1"
    ])
  })

  it("an entry is committed once a majority has it, and followers learn the commit index", () => {
    const leader = leading()
    const [after, outputs] = receiveMessage(leader, accepted("n2", 1, 1))

    assert.strictEqual(after.commit, 1)
    assert.include(outputLines(outputs), "→ n2 AppendEntries previous=1@1 commit=1 round=1")
    assert.include(outputLines(outputs), "apply 1")
  })

  it("after a rejection, a leader backs up to where the logs match and continues from there", () => {
    const rejected = { _tag: "AppendReply", from: "n2", term: 3, sequence: 1, accepted: false } as const
    const leader = leading({ terms: [1, 1, 2, 2], term: 2 })
    const [, outputs] = receiveMessage(leader, { ...rejected, match: 4, last: 3, runs: [{ start: 1, term: 1 }] })

    assert.include(outputLines(outputs), "→ n2 AppendEntries previous=2@1 entries=3-4@2 5@3 commit=0 round=1")
  })

  it("a leader that gets no response probes at each heartbeat, and then resends the lost entries", () => {
    const leader = leading()
    const [beating, sentOutputs] = timer(leader, leader.now + 75)
    const [, outputs] = receiveMessage(beating, accepted("n2", 1, 0, 2))

    assert.include(outputLines(sentOutputs), "→ n2 AppendEntries previous=0@0 commit=0 round=2")
    assert.include(outputLines(outputs), "→ n2 AppendEntries previous=0@0 entries=1@1 commit=0 round=2")
  })

  it("entries are applied in order, each once", () => {
    const state = node({ terms: [1, 1, 1] })
    const [first, one] = receiveMessage(state, append("n2", 1, [3, 1], [], 2))
    const [second, two] = receiveMessage(first, append("n2", 1, [3, 1], [], 3))
    const [, three] = receiveMessage(second, append("n2", 1, [3, 1], [], 3))

    const applied = [one, two, three].map((outputs) => outputLines(outputs).filter((line) => line.startsWith("apply")))
    assert.deepStrictEqual(applied, [["apply 1-2"], ["apply 3"], []])
  })

  // A follower with entries 1@1 and 2@2, as in etcd's table, and the previous entries that it accepts.
  const positions: ReadonlyArray<readonly [index: number, term: number, fits: boolean]> = [
    [0, 0, true],
    [1, 1, true],
    [2, 2, true],
    [2, 1, false],
    [1, 2, false],
    [3, 2, false]
  ]
  for (const [index, term, fits] of positions) {
    it(`a log of 1@1 2@2 ${fits ? "accepts" : "rejects"} entries after ${index}@${term}`, () => {
      const [, outputs] = receiveMessage(node({ terms: [1, 2], term: 3 }), append("n2", 3, [index, term]))

      const replies = messages(outputs).map((message) => message._tag === "AppendReply" && message.accepted)
      assert.deepStrictEqual(replies, [fits])
    })
  }

  // The follower's entries, the previous position, the received entries and the resulting log.
  const overwrites: ReadonlyArray<
    readonly [ReadonlyArray<number>, readonly [number, number], ReadonlyArray<number>, string]
  > = [
    [[1, 2], [2, 2], [3], "1@1 2@2 3@3"],
    [[1, 2], [1, 1], [3, 4], "1@1 2@3 3@4"],
    [[1, 2], [0, 0], [1], "1@1 2@2"],
    [[1, 2], [0, 0], [3], "1@3"],
    [[1, 2, 2], [1, 1], [2], "1@1 2-3@2"]
  ]
  for (const [held, previous, sent, result] of overwrites) {
    it(`${held.join(" ")} with ${sent.join(" ")} after ${previous[0]} becomes ${result}`, () => {
      const [after] = receiveMessage(node({ terms: held, term: 4 }), append("n2", 4, previous, sent), 1)

      assert.strictEqual(Describe.runs(after.log.runs, after.log.last), result)
    })
  }

  it("a follower commits up to the leader's commit index, but not past the last matching entry", () => {
    const state = node({ terms: [1, 1, 2, 2], term: 3 })
    const [after] = receiveMessage(state, append("n2", 3, [2, 1], [], 4))

    assert.strictEqual(after.commit, 2)
  })
})

describe("§3.6.1 Election restriction", () => {
  const own = [1, 1, 2]
  // The voter's log ends at 3@2. The higher last term wins. With equal terms, the longer log wins. An equal log gets
  // the vote.
  const cases: ReadonlyArray<readonly [index: number, term: number, granted: boolean]> = [
    [3, 2, true],
    [4, 2, true],
    [2, 2, false],
    [1, 3, true],
    [9, 1, false],
    [0, 0, false]
  ]
  for (const [index, term, isGranted] of cases) {
    it(`a log that ends at 3@2 ${isGranted ? "votes" : "does not vote"} for one that ends at ${index}@${term}`, () => {
      const [after] = receiveMessage(node({ terms: own, term: 3 }), requestVote("n2", 4, index, term))

      assert.strictEqual(after.votedFor, isGranted ? "n2" : undefined)
    })
  }
})

describe("§3.6.2 Committing entries from previous terms", () => {
  it("an entry of an older term is not committed by counting replicas, only with an entry of the current term", () => {
    const leader = leading({ terms: [1, 2], term: 2 })
    const [older] = receiveMessage(leader, accepted("n2", 3, 2))
    const [own] = receiveMessage(older, accepted("n2", 3, 3))

    assert.deepStrictEqual([leader.term, older.commit, own.commit], [3, 0, 3])
  })
})

describe("§3.8 Persisted state and server restarts", () => {
  it("a node sends its vote only after persisting it", () => {
    const [, outputs] = receiveMessage(node({ term: 1 }), requestVote("n2", 2, 0, 0))

    assert.deepStrictEqual(outputLines(outputs), [
      "write 1: term=2 vote=-",
      "write 2: term=2 vote=n2",
      "→ n2 VoteReply granted (after write 2)"
    ])
  })

  it("a node acknowledges entries only after persisting them", () => {
    const [, outputs] = receiveMessage(node({ term: 1 }), append("n2", 1, [0, 0], [1, 1]), 1)

    assert.include(outputLines(outputs), "→ n2 AppendReply match=2 round=1 (after write 1)")
  })

  it("term, vote and log survive; role, leader and commit index do not", () => {
    const recovered = { hardState: { term: 3, votedFor: "n1" }, log: Nodes.log([1, 3], ["n1", "n2", "n3"]) }
    const [state, outputs] = Engine.start({ id: "n1", settings: node().settings, seed: 1, now: 0, recovered })

    assert.strictEqual(Describe.state(state), "n1@3 follower last=2@3 commit=0 vote=n1")
    assert.deepStrictEqual(outputs, [])
  })
})

describe("§4.4 System integration", () => {
  it("a cluster starts with one server whose configuration contains only itself; other servers start empty and wait", () => {
    const { settings } = node()
    const bootstrapOptions = { id: "n1", settings, seed: 1, now: 0, bootstrap: Nodes.membership(["n1"]) }
    const [alone] = flushed(timer(Engine.start(bootstrapOptions)[0])[0])
    const [empty] = timer(Engine.start({ id: "n2", settings, seed: 1, now: 0 })[0])

    assert.strictEqual(alone.role._tag, "Leader")
    assert.strictEqual(empty.role._tag, "Follower")
  })

  it("an added server learns the configuration from the log, and then behaves like any other server", () => {
    const empty = Engine.start({ id: "n2", settings: node().settings, seed: 1, now: 0 })[0]
    const two = { ...Nodes.membership(["n1", "n2"]), outgoing: ["n1"] }
    const joining = { ...append("n1", 1, [0, 0], [1, 1]), memberships: [{ index: 2, membership: two }] }
    const [after] = receiveMessage(empty, joining, 1)

    assert.strictEqual(Describe.members(Log.membership(after.log)), "n1 & n1,n2")
    assert.strictEqual(timer(after)[0].role._tag, "PreCandidate")
  })
})

describe("§4.2.3 Disruptive servers", () => {
  it("a node with an active leader ignores candidates, however high their term", () => {
    const [following] = receiveMessage(node({ term: 1 }), append("n2", 1, [0, 0]))
    const [after, outputs] = receiveMessage(following, requestVote("n3", 9, 9, 9))

    assert.deepStrictEqual([after.term, outputs.length], [1, 0])
  })
})

describe("§6.2 Routing requests to the leader", () => {
  it("a leader steps down after an election timeout without responses from a majority", () => {
    const leader = leading()
    const [still] = timer(leader, leader.now + 499)
    const [after] = timer(still, leader.now + 500)

    assert.deepStrictEqual([still.role._tag, after.role._tag, after.term], ["Leader", "Follower", leader.term])
  })

  it("a follower rejects commands and reports the leader", () => {
    const [following] = receiveMessage(node({ term: 1 }), append("n2", 1, [0, 0]))
    const [, outputs] = step(following, { _tag: "Propose", now: 0, batch: 7, count: 1 })

    assert.deepStrictEqual(outputLines(outputs), ["refused #7: NotLeader"])
    assert.strictEqual(following.leader, "n2")
  })
})

describe("§6.4 Processing read-only queries more efficiently", () => {
  it("a read is served after a later heartbeat round, without a log entry", () => {
    const [committed] = receiveMessage(leading(), accepted("n2", 1, 1))
    const [reading] = step(committed, { _tag: "Read", now: committed.now, read: 9, isLease: false })
    const [stale, nothing] = receiveMessage(reading, accepted("n3", 1, 1, 1))
    const [after, outputs] = receiveMessage(stale, accepted("n3", 1, 1, 2))

    assert.notInclude(outputLines(nothing).join("\n"), "read #9")
    assert.include(outputLines(outputs), "read #9 may be answered at 1")
    assert.strictEqual(after.log.last, committed.log.last)
  })

  it("a read waits until an entry of the leader's own term is committed", () => {
    const leader = leading({ terms: [1, 1], term: 1 })
    const [reading] = step(leader, { _tag: "Read", now: leader.now, read: 9, isLease: false })
    const [confirmed, nothing] = receiveMessage(reading, accepted("n2", 2, 2, 2))
    const [, outputs] = receiveMessage(confirmed, accepted("n2", 2, 3, 2))

    assert.notInclude(outputLines(nothing).join("\n"), "read #9")
    assert.include(outputLines(outputs), "read #9 may be answered at 3")
  })

  it("one heartbeat round confirms all earlier reads", () => {
    const [committed] = receiveMessage(leading(), accepted("n2", 1, 1))
    const reads = [7, 8, 9].map((read) => ({ _tag: "Read", now: committed.now, read, isLease: false }) as const)
    const [reading, heartbeats] = Engine.stepAll(committed, reads)
    const [, outputs] = receiveMessage(reading, accepted("n2", 1, 1, 4))

    assert.strictEqual(messages(heartbeats).length, 2)
    assert.deepStrictEqual(outputLines(outputs).map((line) => line.slice(0, 7)), ["read #7", "read #8", "read #9"])
  })

  it("a follower requests the read index from the leader, and serves the read once it has applied that index", () => {
    const [following] = receiveMessage(node({ terms: [1] }), append("n2", 1, [1, 1], [], 1))
    const [reading, sentOutputs] = step(following, { _tag: "Read", now: 0, read: 9, isLease: false })
    const [request] = messages(sentOutputs)
    const round = request?._tag === "RequestRead" ? request.round : 0
    const [, outputs] = receiveMessage(reading, { _tag: "ReadReply", from: "n2", term: 1, read: 9, round, index: 4 })

    assert.deepStrictEqual(outputLines(sentOutputs), ["→ n2 RequestRead #9"])
    assert.deepStrictEqual(outputLines(outputs), ["read #9 may be answered at 4"])
  })

  it("the leader confirms its leadership before it sends a read index", () => {
    const [committed] = receiveMessage(leading(), accepted("n2", 1, 1))
    const request = { _tag: "RequestRead", from: "n3", term: 1, read: 5, round: 7, isLease: false } as const
    const [reading, nothing] = receiveMessage(committed, request)
    const [, outputs] = receiveMessage(reading, accepted("n2", 1, 1, 2))

    assert.notInclude(outputLines(nothing).join("\n"), "ReadReply")
    assert.include(outputLines(outputs), "→ n3 ReadReply #5 at 1")
  })
})

describe("§6.4.1 Using clocks to reduce messaging for read-only queries", () => {
  const read = (state: State.State) => {
    const [, outputs] = step(state, { _tag: "Read", now: state.now, read: 9, isLease: true })
    return outputLines(outputs).filter((line) => line.startsWith("read"))
  }
  const [leader] = receiveMessage(Nodes.leasing(leading()), accepted("n2", 1, 1))

  it("a leader extends its lease from the time at which it sent the round that a majority acknowledged", () => {
    const [beating] = timer(leader, leader.now + 75)
    const [late] = receiveMessage({ ...beating, now: beating.now + 100 }, accepted("n2", 1, 1, 2))

    assert.deepStrictEqual(read(late), [`read #9 may be answered at 1 until ${beating.now + 450}`])
  })

  it("the lease is shorter than an election timeout by the maximum clock drift", () => {
    const [exact] = receiveMessage(Nodes.leasing(leading({ settings: { maxClockDrift: 20 } })), accepted("n2", 1, 1))

    assert.strictEqual(read({ ...exact, now: exact.now + 399 }).length, 1)
    assert.deepStrictEqual(read({ ...exact, now: exact.now + 400 }), [])
  })

  it("a leader that transfers leadership expires its lease", () => {
    const transfer = { _tag: "TransferLeadership", now: leader.now, request: 5, to: "n2", deadline: 9e9 } as const

    assert.strictEqual(read(leader).length, 1)
    assert.deepStrictEqual(read(step(leader, transfer)[0]), [])
  })
})

describe("§9.6 Preventing disruptions when a server rejoins the cluster", () => {
  it("a pre-candidate changes neither its term nor its vote until a majority would vote for it", () => {
    const [preCandidate] = timer(node({ term: 4, vote: "n2" }))

    assert.strictEqual(Describe.state(preCandidate), "n1@4 pre-candidate last=0@0 commit=0 vote=n2")
    assert.strictEqual(Log.lastTerm(preCandidate.log), 0)
    assert.strictEqual(campaigning(node({ term: 4 })).term, 5)
  })
})

describe("§10.2.1 Writing to the leader's disk in parallel", () => {
  it("a leader sends entries before they are on its disk, and counts itself toward the quorum only afterwards", () => {
    const [ready] = receiveMessage(leading(), accepted("n2", 1, 1))
    const [proposed, outputs] = step(ready, { _tag: "Propose", now: ready.now, batch: 7, count: 1 })
    const [received] = receiveMessage(proposed, accepted("n2", 1, 2))
    const [after] = flushed(received)

    assert.include(outputLines(outputs), "→ n2 AppendEntries previous=1@1 entries=2@1 commit=1 round=1")
    assert.deepStrictEqual([received.commit, after.commit], [1, 2])
  })
})
