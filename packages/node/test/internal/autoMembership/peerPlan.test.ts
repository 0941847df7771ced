/** The pure rules. A name is one letter, so the list "abc" has three names. */
import { assert, describe, it } from "@effect/vitest"
import { Membership } from "effect-raft/engine"
import { JoinStage } from "../../../src/internal/autoMembership/joinStage.ts"
import * as PeerPlan from "../../../src/internal/autoMembership/peerPlan.ts"

const member = (id: string, list = "abc"): Membership.Member => ({
  id,
  address: `${id[0]}:1`,
  ...list !== "" && { metadata: { "effect-raft/peers": list.split("").join() } }
})
const self = (id: string, list = "abc"): PeerPlan.Self => ({ id, address: `${id[0]}:1`, names: list.split("") })

const viewOf = (
  members: ReadonlyArray<Membership.Member>,
  { promoting = [], learners = promoting, silent = [] }: Partial<
    Record<"learners" | "promoting" | "silent", Array<string>>
  > = {}
): PeerPlan.View => {
  const except = (ids: ReadonlyArray<string>) => members.map(({ id }) => id).filter((id) => !ids.includes(id))
  return {
    membership: { ...Membership.make(members), voters: except(learners), promoting },
    responding: except(silent)
  }
}

const replace = (members: ReadonlyArray<Membership.Member>, ...voters: Array<string>): PeerPlan.Replace => ({
  _tag: "Replace",
  members,
  voters
})

const [a, b, c] = [member("a"), member("b"), member("c")]
const [second, third] = ["c-00000002", "c-00000003"]

describe("join", () => {
  it("gives a successor the vote and the priority of a silent member, but not its disk ID", () => {
    const view = viewOf([a, b, { ...c, priority: 5, incarnation: 7 }], { silent: ["c"] })
    assert.deepStrictEqual(
      PeerPlan.join(view, self(second)),
      replace([a, b, { ...member(second), priority: 5 }], "a", "b", second)
    )
  })

  it("waits while a member with the same name responds", () => {
    assert.deepStrictEqual(PeerPlan.join(viewOf([a, b, c]), self(second)), JoinStage.NameInUse({ by: "c" }))
  })

  it("adds a new name as a learner", () => {
    assert.deepStrictEqual(PeerPlan.join(viewOf([a]), self("b")), replace([a, b], "a"))
  })

  it("stores a changed address or list", () => {
    for (const stored of [{ ...b, address: "old:1" }, member("b", "ab"), member("b", "")]) {
      assert.deepStrictEqual(PeerPlan.join(viewOf([a, stored]), self("b")), replace([a, b], "a", "b"))
    }
  })

  it("ends once all lists agree about the node, in any order", () => {
    assert.strictEqual(PeerPlan.join(viewOf([a, b, c]), self("c", "cba"))._tag, "Joined")
    assert.strictEqual(PeerPlan.join(viewOf([member("a", "a"), c]), self("c"))._tag, "Provisional")
  })

  it("does not wait for the list of a member that an operator manages", () => {
    assert.strictEqual(PeerPlan.join(viewOf([a, b, c, member("w", "")]), self("c"))._tag, "Joined")
  })

  it("replaces a silent learner in one step, and keeps its other metadata", () => {
    const inZone = (each: Membership.Member) => ({ ...each, metadata: { ...each.metadata, zone: "east" } })
    const view = viewOf([a, b, inZone(c)], { learners: ["c"], silent: ["c"] })
    assert.deepStrictEqual(PeerPlan.join(view, self(second)), replace([a, b, inZone(member(second))], "a", "b"))
  })

  it("does not cancel a replacement that is catching up", () => {
    const view = viewOf([a, b, c, member(second)], { promoting: [second], silent: ["c"] })
    assert.deepStrictEqual(PeerPlan.join(view, self("d", "abcd")), JoinStage.Queued({ behind: [second] }))
    assert.deepStrictEqual(PeerPlan.join(view, self(second)), JoinStage.CatchingUp({ predecessors: ["c"] }))
  })

  it("removes an abandoned successor before it adds another", () => {
    const view = viewOf([a, b, c, member(second)], { promoting: [second], silent: ["c", second] })
    assert.deepStrictEqual(PeerPlan.join(view, self(third)), replace([a, b, c], "a", "b", "c"))
  })

  it("gives an unlisted node its predecessor's address, and otherwise no place", () => {
    const unlisted = { ...self(second, "ab"), address: undefined }
    assert.deepStrictEqual(
      PeerPlan.join(viewOf([a, b, c], { silent: ["c"] }), unlisted),
      replace([a, b, member(second, "ab")], "a", "b", second)
    )
    assert.deepStrictEqual(PeerPlan.join(viewOf([a, b]), unlisted), JoinStage.Unlisted({ name: "c" }))
  })
})

describe("resize", () => {
  it.each([
    ["the cluster is settled", viewOf([a, b, c])],
    ["a listed member is silent", viewOf([a, b, c], { silent: ["c"] })],
    ["a successor has taken its name's place", viewOf([a, b, member(second)])],
    ["only a silent member lists exactly the others", viewOf([a, b, member("c", "ab")], { silent: ["c"] })],
    ["a member without a list responds", viewOf([a, b, c, member("w", "")])],
    ["a list has a typo", viewOf([a, b, member("c", "abx")])],
    ["a listed node has not joined", viewOf([member("a", "a"), b], { learners: ["b"] })],
    ["new voters are catching up", viewOf([a, b, c], { promoting: ["b", "c"] })],
    ["two responding members share a name", viewOf([a, b, c, member(second)], { learners: [second], silent: ["b"] })],
    [
      "members without a list are silent",
      viewOf([a, b, c, member("w", ""), member("x", "")], { learners: ["x"], silent: ["w", "x"] })
    ]
  ])("changes nothing if %s", (_, view) => assert.isUndefined(PeerPlan.resize(view)))

  it("promotes new members together, although the leader has the old list", () => {
    const members = [member("a", "a"), b, c]
    assert.deepStrictEqual(PeerPlan.resize(viewOf(members, { learners: ["b", "c"] })), replace(members, "a", "b", "c"))
  })

  it("promotes a member whose ID has a disk suffix", () => {
    const members = [a, b, member(second)]
    assert.deepStrictEqual(PeerPlan.resize(viewOf(members, { learners: [second] })), replace(members, "a", "b", second))
  })

  it("removes a silent member that only silent members list", () => {
    const view = viewOf([a, b, c, member("d", "abcd")], { silent: ["d"] })
    assert.deepStrictEqual(PeerPlan.resize(view), replace([a, b, c], "a", "b", "c"))
  })

  it("keeps an unlisted member as a learner while it responds, and then removes it", () => {
    const members = [a, b, c, member("d")]
    assert.deepStrictEqual(PeerPlan.resize(viewOf(members)), replace(members, "a", "b", "c"))
    assert.deepStrictEqual(PeerPlan.resize(viewOf(members, { silent: ["d"] })), replace([a, b, c], "a", "b", "c"))
  })

  it("keeps a silent member while a responding member lists it", () => {
    const members = [member("a", "abcd"), b, c, member("d", "abcd")]
    assert.deepStrictEqual(PeerPlan.resize(viewOf(members, { silent: ["d"] })), replace(members, "a", "b", "c"))
  })
})

it("counts neither learners nor an operator's members as unlisted voters", () => {
  const { membership } = viewOf([a, b, member(second), member("w", "")], { learners: ["b"] })
  assert.deepStrictEqual(PeerPlan.unlistedVoters(membership, ["a"]), ["c"])
})
