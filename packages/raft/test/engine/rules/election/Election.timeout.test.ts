import { assert, describe, it } from "@effect/vitest"
import { Describe, Engine, Log, Settings, type State } from "effect-raft/engine"
import {
  accepted,
  append,
  flushed,
  leading,
  leasing,
  membership,
  node,
  receiveMessage,
  step,
  timer
} from "../../../fixtures/Nodes.ts"

const { electionTimeout, heartbeatInterval } = Settings.defaults

/** All members support format 1. */
const drawn: NonNullable<State.State["identity"]> = {
  drawn: 7,
  told: 0,
  founders: 0,
  met: undefined,
  objections: [],
  readers: ["n1", "n2", "n3"].map((id) => ({ id, format: 1 }))
}

/** A leader that has committed the first entry of its term. */
const committed = (): State.State => receiveMessage(leasing(leading()), accepted("n2", 1, 1, 1))[0]

const readResults = (state: State.State, now: number): ReadonlyArray<string> =>
  step(state, { _tag: "Read", now, read: 9, isLease: true })[1]
    .filter((output) => output._tag === "ReadReady").map(Describe.output)

describe("the agreed election timeout", () => {
  const agreed = { ...membership(["n1", "n2", "n3"]), format: 1, origin: 7, electionTimeout: 5000 }
  const isQuiet = (state: State.State) => state.role._tag === "Follower"

  it("overrides a follower's shorter setting as soon as the follower receives it", () => {
    const message = { ...append("n2", 1, [0, 0], [1]), memberships: [{ index: 1, membership: agreed }] }
    const [received] = receiveMessage(node({ term: 1 }), message, 1)
    const [woken] = timer(received, 2 * electionTimeout)

    assert.isTrue(isQuiet(woken))
    assert.isAtLeast(Engine.deadline(woken), 5000)
    assert.isFalse(isQuiet(timer(woken)[0]))
  })

  it("survives a restart", () => {
    const started = node({ terms: [1], membership: agreed })

    assert.isAtLeast(Engine.deadline(started), 5000)
  })

  it("gives no lease from members whose logs do not contain it yet", () => {
    const leader = committed()
    const [opened] = step({ ...leader, identity: drawn }, { _tag: "Timer", now: leader.now + heartbeatInterval })
    const written = flushed(opened)[0]
    assert.strictEqual(Log.membership(written.log).electionTimeout, electionTimeout)

    const round = written.role._tag === "Leader" ? written.role.sequence : 0
    const [lagging] = receiveMessage(written, accepted("n2", 1, 1, round))
    assert.deepStrictEqual(readResults(lagging, lagging.now), [])
    const [acknowledged] = receiveMessage(written, accepted("n2", 1, 2, round))
    assert.strictEqual(readResults(acknowledged, acknowledged.now).length, 1)
  })

  it("is required for a lease if nodes report their log formats", () => {
    const leader = { ...committed(), identity: { ...drawn, readers: [] } }

    assert.deepStrictEqual(readResults(leader, leader.now), [])
  })

  it("is the minimum reported by any member, and increases only once all have reported", () => {
    const reported = (times: Readonly<Record<string, number>>) => {
      const readers = ["n1", "n2", "n3"].map((id) => ({ id, format: 1, electionTimeout: times[id] }))
      const leader = leading({ terms: [1], membership: agreed, settings: { electionTimeout: 9000 } })
      const [opened] = receiveMessage({ ...leader, identity: { ...drawn, readers } }, accepted("n2", 2, 2, 1))
      return Log.membership(opened.log).electionTimeout
    }

    assert.strictEqual(reported({ n2: 9000 }), 5000)
    assert.strictEqual(reported({ n2: 300 }), 300)
    assert.strictEqual(reported({ n2: 9000, n3: 8000 }), 8000)
  })
})
