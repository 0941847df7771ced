import * as Script from "@effect-raft/testing/Script"
import { assert, describe, it } from "@effect/vitest"
import { Engine, type Message, Settings, type State } from "effect-raft/engine"
import { append, node, receiveMessage, step, timer } from "../../../fixtures/Nodes.ts"

const { electionTimeout, heartbeatInterval } = Settings.defaults

/** Runs a script in which n1 is the leader. Returns the leaders at its end, with their terms. */
const play = (members: string, ...commands: ReadonlyArray<string>) => {
  const script = [`node ${members}`, "timeout n1", "settle", "run 600", ...commands].map((line) => `> ${line}`)
  assert.notMatch(Script.run(script.join("\n")), /^✗/m)
  const nodes = [...Script.play(script.join("\n")).cluster.nodes.values()].filter(({ isUp }) => isUp)
  return nodes.filter(({ state }) => state.role._tag === "Leader").map(({ id, state }) => `${id}@${state.term}`)
}

const reports = (...ids: ReadonlyArray<string>) => ids.map((id) => `report n1 down to ${id}`)

describe("after the leader is reported down", () => {
  it("the follower with the lowest ID is elected immediately", () => {
    assert.deepStrictEqual(play("n1 n2 n3", "crash n1", ...reports("n3", "n2"), "run 0"), ["n2@2"])
    assert.deepStrictEqual(play("n1 n2 n3 n4 n5", "crash n1", ...reports("n2", "n3", "n4", "n5"), "run 0"), ["n2@2"])
  })

  it("a follower with a shorter log delays the election by one time slot", () => {
    const behind = ["cut n1→n2", "propose n1", "settle", "crash n1"]

    assert.deepStrictEqual(play("n1 n2 n3", ...behind, ...reports("n2", "n3"), "run 5"), ["n3@2"])
  })

  it("the follower with the highest priority wins, even if its first pre-vote overtakes the hint", () => {
    const commands = ["crash n1", ...reports("n3"), "run 1", ...reports("n2"), "run 30"]

    assert.deepStrictEqual(play("n1^3 n2 n3^2", ...commands), ["n3@2"])
  })

  it("witnesses vote but take no slot", () => {
    assert.deepStrictEqual(play("n1 n2* n3", "crash n1", ...reports("n2", "n3"), "run 0"), ["n3@2"])
  })

  it("concurrent pre-votes do not split the vote", () => {
    assert.deepStrictEqual(play("n1 n2 n3", "crash n1", ...reports("n2", "n3"), "wait 20", "settle"), ["n2@2"])
  })

  it("a round trip may outlast several slots", () => {
    const slowly = ["wait 40", "deliver once", "wait 40", "deliver once"]

    assert.deepStrictEqual(play("n1 n2 n3", "crash n1", ...reports("n2", "n3"), ...slowly, ...slowly), ["n2@2"])
  })

  it("a vote may wait for a slow disk", () => {
    const commands = ["crash n1", "disk n2 slow", ...reports("n2", "n3"), "run 300", "disk n2 fast", "settle"]

    assert.deepStrictEqual(play("n1 n2 n3", ...commands), ["n2@2"])
  })

  it("a voter without the hint, such as an older version, delays the election by one election timeout", () => {
    const commands = ["crash n1", ...reports("n2")]

    assert.deepStrictEqual(play("n1 n2 n3", ...commands, "run 400"), [])
    assert.deepStrictEqual(play("n1 n2 n3", ...commands, "run 530"), ["n2@2"])
  })

  it("a lease delays the election until the promise expires", () => {
    const commands = ["read n1 by lease", "settle", "isolate n1", ...reports("n2", "n3")]

    assert.notInclude(play("n1 n2 n3", ...commands, "run 499").join(), "@2")
    assert.include(play("n1 n2 n3", ...commands, "run 500"), "n2@2")
  })

  it("a minority that cannot reach a healthy leader does not depose it", () => {
    assert.deepStrictEqual(play("n1 n2 n3", "cut n1→n2 n2→n1", ...reports("n2"), "run 3000", "heal", "run 500"), [
      "n1@1"
    ])
    assert.deepStrictEqual(play("n1 n2", ...reports("n2"), "run 3000"), ["n1@1"])
    const two = ["cut n1→n2 n2→n1 n1→n3 n3→n1", ...reports("n2", "n3"), "run 3000", "heal", "run 500"]
    assert.deepStrictEqual(play("n1 n2 n3 n4 n5", ...two), ["n1@1"])
  })
})

describe("a follower whose leader is reported down", () => {
  const heartbeat = append("n2", 1, [1, 1])
  const waiver: Message.Message = { ...heartbeat, waivesLease: true }
  const at = (state: State.State, now: number, message: Message.Message) =>
    receiveMessage({ ...state, now }, message)[0]
  const reported = (state: State.State, peerDown = "n2") => step(state, { _tag: "Timer", now: state.now, peerDown })[0]
  const last = { term: 1, index: 1 }

  /** Whether the node grants a pre-vote and a vote to n3. */
  const grants = (state: State.State, now = state.now) =>
    [
      { _tag: "RequestPreVote", from: "n3", term: 1, last, round: 1 } as const,
      { _tag: "RequestVote", from: "n3", term: 2, last, isTransfer: false } as const
    ].map((request) =>
      receiveMessage({ ...state, now }, request)[1].some((output) =>
        output._tag === "Send" && "granted" in output.message && output.message.granted
      )
    )

  const following = at(node({ terms: [1] }), 1000, waiver)

  it("votes immediately if the leader waived its lease", () => {
    assert.deepStrictEqual(grants(following), [false, false])
    assert.deepStrictEqual(grants(reported(following)), [true, true])
  })

  it("ignores a report about another node, and forgets the report on leader contact", () => {
    assert.deepStrictEqual(reported(following, "n3"), following)
    assert.deepStrictEqual(grants(at(reported(following), 1001, waiver)), [false, false])
  })

  it("keeps the promise of a message without a waiver, as older leaders send, despite later waivers", () => {
    const promised = reported(at(at(following, 1010, heartbeat), 1020, waiver))

    assert.deepStrictEqual(grants(promised, 1009 + electionTimeout), [false, false])
    assert.deepStrictEqual(grants(promised, 1010 + electionTimeout), [true, true])
  })

  it("keeps a promise that it may have made before a restart", () => {
    const restarted = reported(at(node({ terms: [1] }), 10, waiver))

    assert.deepStrictEqual(grants(restarted, electionTimeout - 1), [false, false])
    assert.deepStrictEqual(grants(restarted, electionTimeout), [true, true])
  })

  it("keeps its promise when the wall clock jumps", () => {
    const woken = Engine.sleep(reported(at(following, 1010, heartbeat)), 5000)

    assert.deepStrictEqual(grants(woken, 6010), [false, false])
  })

  it("returns to the election timer after two election timeouts", () => {
    let state = reported(following)
    while (Engine.deadline(state) < 1000 + 2 * electionTimeout) {
      assert.isBelow(Engine.deadline(state) - state.now, heartbeatInterval)
      state = timer(state)[0]
    }
    state = timer(state)[0]

    assert.isAtLeast(Engine.deadline(state) - state.now, electionTimeout)
  })
})
