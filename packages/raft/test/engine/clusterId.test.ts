import { assert, describe, it } from "@effect/vitest"
import { Engine, Explain, Log, type Membership, Settings, type State } from "effect-raft/engine"
import { leading, membership, node } from "../Nodes.ts"

const founders = ["n1", "n2", "n3"]

/** A new node that was given a list of founders, and the checksum of that list. */
const founder = (checksum = 7): State.State =>
  Engine.start({
    id: "n1",
    incarnation: 11,
    settings: Settings.defaults,
    seed: 1,
    now: 1000,
    bootstrap: membership(founders),
    drawn: 4321,
    founders: checksum
  })[0]

const disks = (ids: ReadonlyArray<string>): Membership.Membership => {
  const named = membership(ids)
  return { ...named, members: named.members.map((member, place) => ({ ...member, incarnation: 11 * (place + 1) })) }
}

/** A node of a cluster whose origin it has confirmed. */
const confirmed = (origin = 4321): State.State =>
  node({ terms: [1, 1], membership: { ...disks(founders), format: 1, origin }, incarnation: 11 })

const peer = (id: string, incarnation: number, origin: number, founders = 0) => ({
  id,
  incarnation,
  past: { origin, founders }
})

describe("what a node tells of its cluster", () => {
  it("is the list of founders while its log is empty", () => {
    assert.deepStrictEqual(Engine.past(founder()), { origin: 0, founders: 7 })
  })

  it("is 1 for a log without an origin", () => {
    assert.deepStrictEqual(Engine.past(node({ terms: [1] })), { origin: 1, founders: 0 })
  })

  it("is the origin once that is confirmed, and not before", () => {
    const old = node({ terms: [1] })
    const entry = { index: 1, membership: { ...membership(founders), format: 1, origin: 4321 } }
    const written = { ...old, log: { ...old.log, memberships: [entry] } }

    assert.deepStrictEqual(Engine.past(written), { origin: 0, founders: 0 })
    assert.deepStrictEqual(Engine.past(confirmed()), { origin: 4321, founders: 0 })
  })
})

describe("a node that has confirmed its origin", () => {
  const judged = (
    ...[peer, isDialled = false]: [peer: Parameters<typeof Engine.judge>[1], isDialled?: boolean]
  ): string => Engine.judge(confirmed(), peer, isDialled) ?? "accepted"

  it("accepts members, new nodes, and members whose disk was lost", () => {
    assert.strictEqual(judged(peer("n2", 22, 4321)), "accepted")
    assert.strictEqual(judged(peer("n4", 44, 0)), "accepted")
    assert.strictEqual(judged(peer("n2", 99, 0)), "accepted")
    assert.strictEqual(judged(peer("n2", 22, 1)), "accepted", "it was away while the origin was written")
  })

  it("refuses a node of another cluster, and an old version", () => {
    assert.match(judged(peer("n4", 44, 999)), /^n4 holds the data of another cluster than n1\./)
    assert.match(judged({ id: "n2", incarnation: 22 }), /Upgrade n2\.$/)
  })

  it("refuses a log of unknown origin on a disk that no member has", () => {
    assert.match(judged(peer("n4", 44, 1)), /^n4 holds data of unknown origin, or was removed\./)
    assert.match(judged(peer("n2", 99, 1)), /under a new id\.$/)
  })

  it("explains a refusal only as long as it holds", () => {
    const met = Engine.meet(confirmed(), peer("n2", 99, 0), true)
    const advice = ({ log, ...state }: State.State, ids: ReadonlyArray<string>) => {
      const membership = { ...disks(ids), format: 1, origin: 4321 }
      const changed = { ...log, boundary: { ...log.boundary, membership }, memberships: [] }
      return Explain.explain({ ...state, log: changed }).reasons.join()
    }
    assert.include(advice(met, founders), "remove n2 and add the new node")
    assert.notInclude(advice(met, ["n1", "n3"]), "remove n2")
  })

  it("refuses another disk at the address of a member", () => {
    assert.match(judged(peer("n2", 99, 0), true), /^The address of n2 leads to a node with another disk\./)
  })
})

describe("a node with an empty log", () => {
  it("refuses nobody, and learns that a cluster exists", () => {
    const met = Engine.meet(founder(), peer("n9", 99, 4321), true)

    assert.isUndefined(Engine.judge(founder(), peer("n9", 99, 4321), true))
    assert.isFalse(Engine.waitsToBeAdded(met), "a leader may be heard at any moment")
    assert.isTrue(Engine.waitsToBeAdded({ ...met, now: met.now + 500 }))
    assert.isFalse(Engine.waitsToBeAdded({ ...founder(), now: 9000 }))
  })

  it("replaces the founders by a corrected list, and only then", () => {
    const known = { hardState: { term: 3, votedFor: "n2" }, log: Log.empty(membership(founders)) }
    const again = (drawn: number, bootstrap: Membership.Membership) =>
      Engine.start({ id: "n1", settings: Settings.defaults, seed: 1, now: 0, recovered: known, bootstrap, drawn })
    const [corrected, outputs] = again(5, membership(["n1", "n4"]))

    assert.deepStrictEqual(Log.membership(corrected.log).voters, ["n1", "n4"])
    assert.deepStrictEqual([corrected.term, corrected.votedFor, outputs.length], [3, "n2", 1])
    assert.deepStrictEqual(again(5, membership(founders))[1], [])
    assert.deepStrictEqual(again(0, membership(["n1", "n4"]))[1], [], "the driver knows nothing of origins")
  })
})

describe("an explanation", () => {
  const reasons = (state: State.State) => Explain.explain(state).reasons

  it("tells a new node beside a cluster how to join it", () => {
    assert.deepStrictEqual(reasons(Engine.meet(founder(), peer("n9", 99, 4321), true)), [
      "n9 belongs to a cluster already, and the log of n1 is empty. Add n1 there: `addVoter({ id: \"n1\", … })`. If it was a " +
      "member before, its disk is lost: remove it first, and add it under a new id."
    ])
  })

  it("names founders that were given another list, until that is corrected", () => {
    const apart = Engine.meet(founder(), peer("n2", 22, 0, 8), true)
    assert.strictEqual(
      reasons(apart)[0],
      "n2 was given other founders than n1. Give every founder the same list, letter by letter."
    )
    assert.notInclude(reasons(Engine.meet(apart, peer("n2", 22, 0, 7), true)).join(), "other founders")
  })

  it("names the peers that a node refuses, and keeps no more than a few", () => {
    const met = Array.from({ length: 40 }, (_, place) => peer(`x${place}`, 99, 999))
      .reduce((state, each) => Engine.meet(state, each, false), confirmed())

    assert.strictEqual(reasons(met).filter((reason) => reason.includes("another cluster")).length, 16)
  })

  it("names the members for which a new format waits", () => {
    const { identity } = founder()
    const state = { ...leading({ incarnation: 11 }), ...(identity && { identity }) }
    const known = Engine.learnFormats(state, [
      { id: "n1", format: 1 },
      { id: "n2", format: 1 },
      { id: "n3", format: 0 }
    ])

    assert.include(reasons(known), "the log keeps the format of older versions until n3 can read the new one")
  })
})
