import { assert, describe, it } from "@effect/vitest"
import { Engine, type Message, type Output, type State } from "effect-raft/engine"
import { accepted, applied, flushed, leading, node, receiveMessage, step, timer } from "../../../fixtures/Nodes.ts"

const settings = { sendsNotices: true }

const sentTo = (id: string, outputs: ReadonlyArray<Output.Output>): ReadonlyArray<Message.AppendEntries> =>
  outputs.flatMap((output) =>
    output._tag === "Send" && output.to === id && output.message._tag === "AppendEntries" ? [output.message] : []
  )

/** The leader n1, whose followers have stored its first entry. */
const established = ["n2", "n3"].reduce(
  (state, id) => applied(receiveMessage(state, accepted(id, 1, 1))[0]),
  leading({ settings })
)

/** Appends and stores a command that a follower has forwarded. */
const forward = (leader: State.State) =>
  flushed(step(leader, { _tag: "Propose", now: leader.now, batch: leader.log.last, count: 1, isAwaited: true })[0])

/** Runs heartbeat rounds, which n3 answers without storing anything. Returns the age of the data on n1 and n3. */
const stall = (start: State.State, milliseconds: number) => {
  let leader = start
  let follower = node({ id: "n3", terms: [1], commit: 1 })
  while (leader.now < start.now + milliseconds) {
    const [beating, outputs] = timer(leader)
    leader = beating
    for (const message of sentTo("n3", outputs)) {
      follower = receiveMessage({ ...follower, now: leader.now }, message)[0]
      leader = receiveMessage(leader, accepted("n3", 1, 1, message.sequence))[0]
    }
  }
  return { leader, leaderAge: Engine.age(leader), followerAge: Engine.age(follower) }
}

describe("a vouched entry whose acknowledgement is lost while the third disk stalls", () => {
  const { electionTimeout } = established.settings
  const duration = 10 * electionTimeout

  it("ages the leader's data from the time of the notice", () => {
    assert.isAtLeast(stall(forward(established)[0], duration).leaderAge, duration)
  })

  it("ages the third node's data, after less than an election timeout", () => {
    assert.isAbove(stall(forward(established)[0], duration).followerAge, duration - electionTimeout)
  })

  it("keeps the leader from vouching for more entries, until it commits", () => {
    const { leader } = stall(forward(established)[0], duration)
    const [refusing, outputs] = forward(leader)
    const [recovered] = receiveMessage(refusing, accepted("n3", 1, 3))

    assert.deepStrictEqual(sentTo("n3", outputs), [])
    assert.deepStrictEqual(sentTo("n3", forward(recovered)[1]).map(({ commit, last }) => [commit, last]), [[3, 4]])
  })

  it("ages no data if it is not vouched for", () => {
    const [proposed] = step(established, { _tag: "Propose", now: established.now, batch: 1, count: 1 })
    const { followerAge, leaderAge } = stall(flushed(proposed)[0], duration)

    assert.deepStrictEqual([leaderAge, followerAge], [0, 0])
  })
})

describe("the commit of a vouched entry", () => {
  const [, outputs] = receiveMessage(forward(established)[0], accepted("n2", 1, 2))

  it("is not announced to a follower that has stored the entry", () => {
    assert.deepStrictEqual(sentTo("n2", outputs), [])
  })

  it("is announced to a follower that is still writing, so that its callers do not wait for its disk", () => {
    assert.deepStrictEqual(sentTo("n3", outputs).map(({ commit }) => commit), [2])
  })
})
