import { assert, describe, it } from "@effect/vitest"
import { Engine, Log, type State } from "effect-raft/engine"
import {
  accepted,
  append,
  chunk,
  flushed,
  leading,
  membership,
  node,
  receiveMessage,
  step,
  timer
} from "../../../fixtures/Nodes.ts"

const later = (state: State.State, milliseconds: number): State.State => ({ ...state, now: state.now + milliseconds })

const applied = (state: State.State, index: number) => step(state, { _tag: "Applied", now: state.now, index })[0]

/** A follower of n2, which leads term 1 with commit index 3. All entries are durable and none is applied. */
const following = (commit = 3): State.State => {
  const behind = { ...node({ terms: [1, 1, 1] }), commit: 3, handed: 3 }
  return receiveMessage(later(behind, 100), append("n2", 1, [3, 1], [], commit))[0]
}

describe("the age of a follower's state", () => {
  it("is unknown before any leader contact", () => {
    assert.strictEqual(Engine.age(node({ terms: [1], commit: 1 })), Number.POSITIVE_INFINITY)
    assert.strictEqual(Engine.age(applied(node(), 0)), Number.POSITIVE_INFINITY)
  })

  it("is unknown before the follower has applied the leader's commit index", () => {
    const received = following()

    assert.strictEqual(Engine.age(received), Number.POSITIVE_INFINITY)
    assert.strictEqual(Engine.age(applied(received, 2)), Number.POSITIVE_INFINITY)
  })

  it("is measured from when the leader sent the commit index, even if it is applied much later", () => {
    assert.strictEqual(Engine.age(applied(later(following(), 70), 3)), 70)
  })

  it("is measured from the last message once everything is applied", () => {
    const fresh = applied(following(), 3)
    const [again] = receiveMessage(later(fresh, 75), append("n2", 1, [3, 1], [], 3))

    assert.strictEqual(Engine.age(later(fresh, 75)), 75)
    assert.strictEqual(Engine.age(again), 0)
  })

  it("is measured from an earlier message while a later one is unapplied, so it stays bounded under load", () => {
    const received = following(2)
    const [more] = receiveMessage(later(received, 50), append("n2", 1, [3, 1], [], 3))

    assert.strictEqual(Engine.age(applied(more, 2)), 50)
  })

  it("is unknown until an entry from the leader's own term commits, because its commit index may be stale", () => {
    const received =
      receiveMessage(later(node({ terms: [1, 1, 2], term: 2, commit: 1 }), 100), append("n2", 2, [3, 2], [], 1))[0]
    const [updated] = receiveMessage(received, append("n2", 2, [3, 2], [], 3))

    assert.strictEqual(Engine.age(received), Number.POSITIVE_INFINITY)
    assert.strictEqual(Engine.age(applied(updated, 3)), 0)
  })

  it("is not reduced by a snapshot, whose age is unknown", () => {
    const snapshot = { index: 5, term: 1, membership: membership(["n1", "n2", "n3"]), size: 4, checksum: 1 }
    const fresh = applied(following(), 3)
    const message = chunk("n2", 1, snapshot, 0, 4)
    const [installed] = step(later(fresh, 40), { _tag: "Receive", now: fresh.now + 40, message, batch: 1 })

    assert.strictEqual(installed.commit, 5)
    assert.strictEqual(Engine.age(applied(flushed(installed)[0], 5)), 40)
  })
})

describe("the age of a leader's state", () => {
  const leader = applied(receiveMessage(leading(), accepted("n2", 1, 1))[0], 1)

  it("is measured from the start of the last round acknowledged by a quorum", () => {
    const [beating] = timer(leader, leader.now + 75)
    const [acknowledged] = receiveMessage(later(beating, 25), accepted("n3", 1, 1, 2))

    assert.strictEqual(Engine.age(timer(beating, beating.now + 25)[0]), 100)
    assert.strictEqual(Engine.age(timer(acknowledged, acknowledged.now)[0]), 25)
  })

  it("is unknown until an entry from its own term is committed", () => {
    const elected = leading({ terms: [1, 1], term: 1 })
    const [followed] = receiveMessage(elected, accepted("n2", 2, 2))
    const [idle] = timer(later(followed, 10), followed.now + 10)

    assert.strictEqual(idle.commit, 0)
    assert.strictEqual(Engine.age(idle), Number.POSITIVE_INFINITY)
  })

  it("is unknown until it has applied its committed entries", () => {
    const [committed] = receiveMessage(leading(), accepted("n2", 1, 1))

    assert.strictEqual(Engine.age(timer(committed, committed.now)[0]), Number.POSITIVE_INFINITY)
    assert.strictEqual(Log.lastPosition(committed.log).index, 1)
  })
})
