import { assert, describe, it } from "@effect/vitest"
import { Engine, Explain, Log, type Membership, Settings, type State } from "effect-raft/engine"
import { leading, membership, node } from "../../../fixtures/Nodes.ts"

const initialMembers = ["n1", "n2", "n3"]

/** A new node configured with initial members and their checksum. */
const initialMember = (checksum = 7): State.State =>
  Engine.start({
    id: "n1",
    incarnation: 11,
    settings: Settings.defaults,
    seed: 1,
    now: 1000,
    bootstrap: membership(initialMembers),
    drawn: 4321,
    founders: checksum
  })[0]

const disks = (ids: ReadonlyArray<string>): Membership.Membership => {
  const named = membership(ids)
  return { ...named, members: named.members.map((member, i) => ({ ...member, incarnation: 11 * (i + 1) })) }
}

/** A node that has confirmed its cluster ID. */
const confirmed = (origin = 4321): State.State =>
  node({ terms: [1, 1], membership: { ...disks(initialMembers), format: 1, origin }, incarnation: 11 })

const peer = (id: string, incarnation: number, origin: number, initialMembers = 0) => ({
  id,
  incarnation,
  past: { origin, founders: initialMembers }
})

describe("the advertised cluster identity", () => {
  it("is the checksum of the initial members while the log is empty", () => {
    assert.deepStrictEqual(Engine.past(initialMember()), { origin: 0, founders: 7 })
  })

  it("is 1 for a log without a cluster ID", () => {
    assert.deepStrictEqual(Engine.past(node({ terms: [1] })), { origin: 1, founders: 0 })
  })

  it("is the cluster ID only once that is confirmed", () => {
    const old = node({ terms: [1] })
    const entry = { index: 1, membership: { ...membership(initialMembers), format: 1, origin: 4321 } }
    const written = { ...old, log: { ...old.log, memberships: [entry] } }

    assert.deepStrictEqual(Engine.past(written), { origin: 0, founders: 0 })
    assert.deepStrictEqual(Engine.past(confirmed()), { origin: 4321, founders: 0 })
  })
})

describe("a node with a confirmed cluster ID", () => {
  const verdict = (
    ...[peer, isDialled = false]: [peer: Parameters<typeof Engine.judge>[1], isDialled?: boolean]
  ): string => Engine.judge(confirmed(), peer, isDialled) ?? "accepted"

  it("accepts members, new nodes, and members whose disk was lost", () => {
    assert.strictEqual(verdict(peer("n2", 22, 4321)), "accepted")
    assert.strictEqual(verdict(peer("n4", 44, 0)), "accepted")
    assert.strictEqual(verdict(peer("n2", 99, 0)), "accepted")
    assert.strictEqual(verdict(peer("n2", 22, 1)), "accepted", "it was offline when the cluster ID was written")
  })

  it("rejects a node from another cluster and a node on an old version", () => {
    assert.match(verdict(peer("n4", 44, 999)), /^n4 has data from a different cluster than n1\./)
    assert.match(verdict({ id: "n2", incarnation: 22 }), /Upgrade n2\.$/)
  })

  it("rejects a log without a cluster ID on an unrecorded disk", () => {
    assert.match(verdict(peer("n4", 44, 1)), /^n4 has data from an unknown cluster, or was removed\./)
    assert.match(verdict(peer("n2", 99, 1)), /under a new id\.$/)
  })

  it("explains a rejection only while it applies", () => {
    const met = Engine.meet(confirmed(), peer("n2", 99, 0), true)
    const advice = ({ log, ...state }: State.State, ids: ReadonlyArray<string>) => {
      const membership = { ...disks(ids), format: 1, origin: 4321 }
      const changed = { ...log, boundary: { ...log.boundary, membership }, memberships: [] }
      return Explain.explain({ ...state, log: changed }).reasons.join()
    }
    assert.include(advice(met, initialMembers), "remove n2 and add the new node")
    assert.notInclude(advice(met, ["n1", "n3"]), "remove n2")
  })

  it("rejects a different disk at a member's address", () => {
    assert.match(verdict(peer("n2", 99, 0), true), /^The address of n2 points to a node with a different disk\./)
  })
})

describe("a node with an empty log", () => {
  it("accepts every peer and detects an existing cluster", () => {
    const met = Engine.meet(initialMember(), peer("n9", 99, 4321), true)

    assert.isUndefined(Engine.judge(initialMember(), peer("n9", 99, 4321), true))
    assert.isFalse(Engine.waitsToBeAdded(met), "a leader may still make contact")
    assert.isTrue(Engine.waitsToBeAdded({ ...met, now: met.now + 500 }))
    assert.isFalse(Engine.waitsToBeAdded({ ...initialMember(), now: 9000 }))
  })

  it("replaces the initial members only with a corrected list", () => {
    const known = { hardState: { term: 3, votedFor: "n2" }, log: Log.empty(membership(initialMembers)) }
    const again = (drawn: number, bootstrap: Membership.Membership) =>
      Engine.start({ id: "n1", settings: Settings.defaults, seed: 1, now: 0, recovered: known, bootstrap, drawn })
    const [corrected, outputs] = again(5, membership(["n1", "n4"]))

    assert.deepStrictEqual(Log.membership(corrected.log).voters, ["n1", "n4"])
    assert.deepStrictEqual([corrected.term, corrected.votedFor, outputs.length], [3, "n2", 1])
    assert.deepStrictEqual(again(5, membership(initialMembers))[1], [])
    assert.deepStrictEqual(again(0, membership(["n1", "n4"]))[1], [], "the driver does not support cluster IDs")
  })
})

describe("an explanation", () => {
  const reasons = (state: State.State) => Explain.explain(state).reasons

  it("shows how to add a new node to an existing cluster", () => {
    assert.deepStrictEqual(reasons(Engine.meet(initialMember(), peer("n9", 99, 4321), true)), [
      "n9 already belongs to a cluster, and the log of n1 is empty. If n1 is a new member, no leader has reached it " +
      "yet. Otherwise add it: `addVoter({ id: \"n1\", … })`. If n1 has lost its disk, remove it first, then add it " +
      "under a new id."
    ])
  })

  it("lists peers with different initial members until that is corrected", () => {
    const conflicting = Engine.meet(initialMember(), peer("n2", 22, 0, 8), true)
    assert.strictEqual(
      reasons(conflicting)[0],
      "n2 has different initial members than n1. Give every initial member exactly the same list."
    )
    assert.notInclude(reasons(Engine.meet(conflicting, peer("n2", 22, 0, 7), true)).join(), "different initial members")
  })

  it("lists a bounded number of rejected peers", () => {
    const met = Array.from({ length: 40 }, (_, i) => peer(`x${i}`, 99, 999))
      .reduce((state, each) => Engine.meet(state, each, false), confirmed())

    assert.strictEqual(reasons(met).filter((reason) => reason.includes("a different cluster")).length, 16)
  })

  it("lists the members that block a log format upgrade", () => {
    const { identity } = initialMember()
    const state = { ...leading({ incarnation: 11 }), ...(identity && { identity }) }
    const known = Engine.learnFormats(state, [
      { id: "n1", format: 1 },
      { id: "n2", format: 1 },
      { id: "n3", format: 0 }
    ])

    assert.include(reasons(known), "the log keeps the old format until n3 can read the new one")
  })
})
