import { assert, describe, it } from "@effect/vitest"
import { Engine, Log, Membership, Settings, type State, Step } from "effect-raft/engine"
import { accepted, append, flushed, leading, messages, node, receiveMessage, step, timer } from "../fixtures/Nodes.ts"
import { walked } from "./WalkedSteps.ts"

const states = walked(40).map(({ after }) => after)

describe("a node's deadline", () => {
  it("is in the future after a timer at that deadline, even if peers do not respond", () => {
    const again = states.filter((state) => {
      const now = Math.max(state.now, Engine.deadline(state))
      return Engine.deadline(step(state, { _tag: "Timer", now })[0]) <= now
    })

    assert.isAbove(states.length, 5000)
    assert.deepStrictEqual(again, [])
  })

  it("is the commit delay first, then the next heartbeat", () => {
    const [leader] = receiveMessage(leading({ settings: { commitDelay: 5 } }), accepted("n2", 1, 1))
    const [announced, outputs] = timer(leader)
    const heartbeat = Engine.deadline(announced)

    assert.strictEqual(Engine.deadline(leader), leader.now + 5)
    assert.deepStrictEqual(messages(outputs).map((message) => message._tag === "AppendEntries" && message.commit), [1])
    assert.strictEqual(heartbeat, leader.now + leader.settings.heartbeatInterval)
    assert.isEmpty(timer(announced, heartbeat - 1)[1], "nothing is sent twice")
  })

  it("is later while all members are caught up, but at least three times per election timeout", () => {
    const intervalOf = (settings: Partial<Settings.Settings>, ...holders: ReadonlyArray<string>): number => {
      const start = leading({ settings })
      const leader = holders.reduce((state, id) => receiveMessage(state, accepted(id, 1, 1))[0], start)
      const [beating] = timer(leader, leader.now + Settings.defaults.heartbeatInterval)
      return Engine.deadline(beating) - beating.now
    }

    assert.strictEqual(intervalOf({ quietHeartbeatInterval: 150 }, "n2", "n3"), 150)
    assert.strictEqual(intervalOf({ quietHeartbeatInterval: 150 }, "n2"), 75, "n3 lacks an entry")
    assert.strictEqual(intervalOf({ quietHeartbeatInterval: 150, electionTimeout: 300 }, "n2", "n3"), 100)
    assert.strictEqual(intervalOf({ quietHeartbeatInterval: 150, electionTimeout: 150 }, "n2", "n3"), 75)
    assert.strictEqual(intervalOf({}, "n2", "n3"), 75)
  })

  it("is infinite for a single-member leader until it has followers", () => {
    const bootstrap = Membership.make([{ id: "n1", address: "n1" }])
    const [start] = Engine.start({ id: "n1", settings: Settings.defaults, seed: 1, now: 0, bootstrap })
    const [alone] = flushed(flushed(timer(start)[0])[0])
    const change = { _tag: "AddLearner", member: { id: "n2", address: "n2" } } as const
    const input = { _tag: "ChangeMembership", now: 1e6, request: 1, expected: undefined, change } as const

    assert.strictEqual(alone.role._tag, "Leader")
    assert.strictEqual(Engine.deadline(alone), Infinity)
    assert.isBelow(Engine.deadline(flushed(step(alone, input)[0])[0]), Infinity)
  })
})

describe("a leader that appends forwarded commands", () => {
  const commitsSent = (isAwaited: true | undefined) => {
    const leader = leading({ settings: { commitDelay: 5 } })
    const [proposed] = step(leader, { _tag: "Propose", now: leader.now, batch: 7, count: 1, isAwaited })
    const [written] = flushed(proposed)
    const reply = { _tag: "Receive", now: leader.now, message: accepted("n2", 1, 2), batch: undefined } as const
    return [step(written, reply), Step.byTheRules(written, [reply])].map(([, outputs]) =>
      messages(outputs).map((message) => message._tag === "AppendEntries" && message.commit)
    )
  }

  it("sends the commit index immediately, because the sender is waiting to apply them", () => {
    assert.deepStrictEqual(commitsSent(true), [[2], [2]])
    assert.deepStrictEqual(commitsSent(undefined), [[], []])
  })
})

describe("a node that does not wait for its disk", () => {
  it("has nothing to do when a write completes", () => {
    const free = states.filter((state) => !Engine.awaitsDisk(state) && state.durability.pending.length > 0)

    assert.isAbove(free.length, 200)
    for (const state of free) assert.isEmpty(flushed(state)[1])
  })

  it("is a follower, or a leader whose followers alone form a quorum", () => {
    const [written] = receiveMessage(node(), append("n2", 1, [0, 0], [1, 1]))
    const leader = leading()

    assert.isFalse(Engine.awaitsDisk(written))
    assert.isTrue(Engine.awaitsDisk(leader), "a leader counts itself")
    assert.isFalse(Engine.awaitsDisk({ ...leader, commit: leader.log.last }))
    const lacking = { ...written, lacks: { term: 1, index: 2 } }
    assert.isTrue(Engine.awaitsDisk(lacking), "it may start elections again once the missing entry is durable")
  })
})

describe("a node that does not wait for its state machine", () => {
  // A witness has no state machine. Its compaction can wait for the next heartbeat.
  const isWitness = ({ id, log }: State.State): boolean => Membership.isWitness(Log.membership(log), id)

  it("has nothing to do when everything is applied", () => {
    const free = states.filter((state) =>
      state.role._tag === "Follower" && !isWitness(state) && !Engine.awaitsMachine(state)
      && state.applied < state.handed
    )

    assert.isAbove(free.length, 200)
    for (const state of free) {
      assert.isEmpty(step(state, { _tag: "Applied", now: state.now, index: state.handed })[1])
    }
  })

  it("has dispatched all committed entries", () => {
    const state = node({ terms: [1, 1, 1], settings: { maxEntriesApplying: 2 } })
    const [busy] = receiveMessage(state, append("n2", 1, [3, 1], [], 3))
    const [free] = step(busy, { _tag: "Applied", now: busy.now, index: 2 })

    assert.isTrue(Engine.awaitsMachine(busy), "the third entry exceeds the dispatch limit")
    assert.isFalse(Engine.awaitsMachine(free))
  })
})

describe("a leader that does not wait for a response", () => {
  /** The acknowledgements that each follower may send as duplicates or late. */
  const responses = (state: State.State) =>
    state.role._tag !== "Leader" ?
      [] :
      state.role.progress.flatMap(({ id }) =>
        [state.commit, state.commit - 1].map((match) => ({ state, reply: accepted(id, match, state.term) }))
      )

  it("has nothing to do when it arrives", () => {
    const free = states.flatMap(responses).filter(({ reply, state }) => !Engine.awaitsMessage(state, reply))

    assert.isAbove(free.length, 200)
    for (const { reply, state } of free) {
      const [, otherwise] = step(state, { _tag: "Applied", now: state.now, index: state.applied })
      assert.deepStrictEqual(receiveMessage(state, reply)[1], otherwise)
    }
  })
})
