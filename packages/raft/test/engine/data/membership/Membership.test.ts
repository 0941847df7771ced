import { assert, describe, it } from "@effect/vitest"
import { Membership } from "effect-raft/engine"
import { membership } from "../../../fixtures/Nodes.ts"

const three = membership(["n1", "n2", "n3"])
const member = (id: string): Membership.Member => ({ id, address: `${id}.example:1` })
const ids = (members: ReadonlyArray<Membership.Member>): string => members.map(({ id }) => id).join()

const started = (current: Membership.Membership, change: Membership.Change): Membership.Membership => {
  const result = Membership.begin(current, change)
  if (typeof result === "string") throw new Error(result)
  return result
}

const learning = started(three, { _tag: "AddLearner", member: member("n4") })

/** The first membership of each change: outgoing, voters, members, departing, promoting. */
const firstMemberships: ReadonlyArray<readonly [string, Membership.Membership, Membership.Change, string]> = [
  ["a learner is added immediately", three, { _tag: "AddLearner", member: member("n4") }, "- n1,n2,n3 n1,n2,n3,n4 - -"],
  [
    "a voter is added as a learner first",
    three,
    { _tag: "AddVoter", member: member("n4") },
    "- n1,n2,n3 n1,n2,n3,n4 - n4"
  ],
  ["a learner is marked for promotion", learning, { _tag: "Promote", id: "n4" }, "- n1,n2,n3 n1,n2,n3,n4 - n4"],
  ["a voter is removed in two steps", three, { _tag: "Remove", id: "n3" }, "n1,n2,n3 n1,n2 n1,n2 n3 -"],
  ["a learner is removed immediately", learning, { _tag: "Remove", id: "n4" }, "- n1,n2,n3 n1,n2,n3 - -"],
  ["a voter is demoted in two steps", three, { _tag: "Demote", id: "n1" }, "n1,n2,n3 n2,n3 n1,n2,n3 - -"],
  [
    "replacement voters are added as learners first",
    three,
    { _tag: "Replace", members: [member("n5"), member("n4")], voters: ["n5", "n4"] },
    "- n1,n2,n3 n1,n2,n3,n4,n5 - n4,n5"
  ],
  [
    "reordering the voters changes nothing",
    three,
    { _tag: "Replace", members: [member("n3"), member("n1"), member("n2")], voters: ["n2", "n3", "n1"] },
    "- n1,n2,n3 n1,n2,n3 - -"
  ],
  [
    "a replaced learner is no longer marked for promotion",
    started(three, { _tag: "AddVoter", member: member("n4") }),
    { _tag: "Replace", members: ["n1", "n2", "n4"].map(member), voters: ["n1", "n2"] },
    "n1,n2,n3 n1,n2 n1,n2,n4 n3 -"
  ]
]

const invalidChanges: ReadonlyArray<readonly [Membership.Change, string]> = [
  [
    { _tag: "AddVoter", member: { id: "n3", address: "elsewhere:1" } },
    "n3 is already a member with a different address or attributes: `Replace` changes them"
  ],
  [
    { _tag: "AddLearner", member: three.members[2] ?? member("") },
    "n3 is already a voter: `Demote` makes it a learner"
  ],
  [{ _tag: "AddLearner", member: member("") }, "a member has an empty id"],
  [{ _tag: "Promote", id: "n9" }, "n9 is not a member"],
  [{ _tag: "Demote", id: "n9" }, "n9 is not a member"],
  [{ _tag: "Remove", id: "n9" }, "n9 is not a member"],
  [{ _tag: "Replace", members: [member("n4")], voters: [] }, "there would be no voters"],
  [{ _tag: "Replace", members: [member("n4")], voters: ["n5"] }, "a voter is not a member"],
  [{ _tag: "Replace", members: [member("n4")], voters: ["n4", "n4"] }, "a voter is listed twice"],
  [{ _tag: "Replace", members: [member("n4"), member("n4")], voters: ["n4"] }, "two members have the same id"]
]

const format = ({ departing, members, outgoing, promoting, voters }: Membership.Membership): string =>
  [outgoing.join(), voters.join(), ids(members), ids(departing), promoting.join()].map((each) => each || "-").join(" ")

describe("a membership change", () => {
  for (const [name, current, change, expected] of firstMemberships) {
    it(`starts correctly: ${name}`, () => {
      assert.strictEqual(format(started(current, change)), expected)
    })
  }

  for (const [change, why] of invalidChanges) {
    it(`${change._tag} is rejected when ${why}`, () => {
      assert.strictEqual(Membership.begin(three, change), why)
    })
  }

  it("never leaves a cluster without a voter", () => {
    const one = membership(["n1"])

    assert.strictEqual(Membership.begin(one, { _tag: "Remove", id: "n1" }), "there would be no voters")
    assert.strictEqual(Membership.begin(one, { _tag: "Demote", id: "n1" }), "there would be no voters")
  })

  it("promotes a learner in two steps and clears its pending promotion", () => {
    const waiting = started(three, { _tag: "AddVoter", member: member("n4") })
    const joint = Membership.promote(waiting, "n4")

    assert.strictEqual(format(joint), "n1,n2,n3 n1,n2,n3,n4 n1,n2,n3,n4 - -")
    assert.strictEqual(format(Membership.leave(joint)), "- n1,n2,n3,n4 n1,n2,n3,n4 - -")
  })

  it("cancels the pending promotion of a demoted learner", () => {
    const waiting = started(three, { _tag: "AddVoter", member: member("n4") })

    assert.strictEqual(format(started(waiting, { _tag: "Demote", id: "n4" })), "- n1,n2,n3 n1,n2,n3,n4 - -")
  })

  it("keeps existing addresses and accepts new ones", () => {
    const moved = { id: "n2", address: "elsewhere:1" }
    const change = {
      _tag: "Replace",
      members: [member("n1"), moved, member("n3")],
      voters: ["n1", "n2", "n3"]
    } as const

    assert.deepStrictEqual(started(three, change).members[1], moved)
    assert.deepStrictEqual(learning.members[3], member("n4"))
  })
})

describe("a membership", () => {
  const waiting = started(three, { _tag: "Replace", members: ["n1", "n4"].map(member), voters: ["n1", "n4"] })
  const joint = Membership.takeOver(waiting, waiting.replacement ?? { members: [], voters: [] })

  it("keeps departing members reachable", () => {
    assert.deepStrictEqual(Membership.others(joint, "n1"), ["n4", "n2", "n3"])
    assert.deepStrictEqual(Membership.others(Membership.leave(joint), "n1"), ["n4"])
  })

  it("counts both old and new voters in a joint configuration", () => {
    assert.deepStrictEqual(["n1", "n2", "n4", "n5"].map((id) => Membership.isVoter(joint, id)), [
      true,
      true,
      true,
      false
    ])
    assert.isFalse(Membership.isVoter(learning, "n4"))
    assert.isTrue(Membership.isMember(learning, "n4"))
  })

  it("has a sole voter only outside a joint configuration", () => {
    const leaving = started(membership(["n1", "n2"]), { _tag: "Remove", id: "n2" })

    assert.isFalse(Membership.isSoleVoter(leaving, "n1"))
    assert.isTrue(Membership.isSoleVoter(Membership.leave(leaving), "n1"))
  })
})

describe("a pending replacement", () => {
  const replace = (ids: ReadonlyArray<string>): Membership.Change => ({
    _tag: "Replace",
    members: ids.map(member),
    voters: ids
  })
  const waiting = started(three, replace(["n3", "n4", "n5"]))
  const after = (...changes: ReadonlyArray<Membership.Change>) => changes.reduce(started, waiting).replacement

  it("is stored in the membership for later leaders", () => {
    assert.deepStrictEqual(waiting.replacement, { members: ["n3", "n4", "n5"], voters: ["n3", "n4", "n5"] })
    assert.strictEqual(format(waiting), "- n1,n2,n3 n1,n2,n3,n4,n5 - n4,n5")
  })

  it("tracks the members that later changes add and remove", () => {
    assert.deepStrictEqual(after({ _tag: "Remove", id: "n4" }), { members: ["n3", "n5"], voters: ["n3", "n5"] })
    assert.deepStrictEqual(after({ _tag: "Remove", id: "n1" }), waiting.replacement)
    assert.deepStrictEqual(after({ _tag: "Demote", id: "n4" }), { members: ["n3", "n4", "n5"], voters: ["n3", "n5"] })
    assert.deepStrictEqual(after({ _tag: "AddLearner", member: member("n6") }), {
      members: ["n3", "n4", "n5", "n6"],
      voters: ["n3", "n4", "n5"]
    })
    assert.deepStrictEqual(after({ _tag: "AddVoter", member: member("n6") })?.voters, ["n3", "n4", "n5", "n6"])
  })

  it("is cancelled when its last voter is removed or another replacement starts", () => {
    const one = started(three, replace(["n4"]))

    assert.isUndefined(started(one, { _tag: "Remove", id: "n4" }).replacement)
    assert.isUndefined(after(replace(["n1", "n2", "n3"])))
    assert.deepStrictEqual(after(replace(["n6"])), { members: ["n6"], voters: ["n6"] })
  })

  it("does not count as a disk ID record", () => {
    const { replacement: _, ...without } = waiting

    assert.isFalse(Membership.isRecorded(waiting, without))
    assert.isTrue(Membership.isRecorded(waiting, structuredClone(waiting)))
  })
})

describe("a disk ID record", () => {
  const known: Membership.Member = { ...member("n1"), incarnation: 11, metadata: { zone: "a" }, priority: 2 }
  const before = Membership.make([known, member("n2"), member("n3")])
  const after = Membership.record(before, (id) => (id === "n3" ? undefined : 22))

  it("adds missing disk IDs and never replaces existing ones", () => {
    assert.deepStrictEqual(after.members.map(({ incarnation }) => incarnation), [11, 22, undefined])
    assert.deepStrictEqual({ ...after, members: [] }, { ...before, members: [] })
  })

  it("is distinguished by value from every other change", () => {
    const change = (fields: Partial<Membership.Member>) => ({
      ...after,
      members: after.members.map((each) => (each.id === "n1" ? { ...each, ...fields } : each))
    })
    const others: ReadonlyArray<Membership.Membership> = [
      change({ address: "elsewhere:1" }),
      change({ incarnation: 12 }),
      change({ priority: 3 }),
      change({ isWitness: true }),
      change({ metadata: { zone: "b" } }),
      change({ metadata: { zone: "a", rack: "1" } }),
      change({ id: "n9" }),
      { ...after, members: after.members.slice(1) },
      { ...after, voters: ["n1", "n2"] },
      { ...after, promoting: ["n3"] },
      { ...after, outgoing: ["n1"] }
    ]

    assert.isTrue(Membership.isRecorded(before, after))
    assert.isTrue(Membership.isRecorded(before, structuredClone(after)))
    for (const other of others) assert.isFalse(Membership.isRecorded(before, other))
    assert.isFalse(Membership.isRecorded({ ...before, outgoing: ["n1"] }, after))
  })
})
