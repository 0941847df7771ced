import { assert, describe, it } from "@effect/vitest"
import { Membership } from "effect-raft/engine"
import * as MembershipCodec from "effect-raft/MembershipCodec"

const plain = Membership.make([{ id: "n1", address: "a:1" }, { id: "n2", address: "a:2" }])

const invalid: Record<string, Membership.Membership> = {
  "a voter that is not a member": { ...plain, voters: ["n1", "n9"] },
  "a duplicate voter": { ...plain, voters: ["n1", "n1"] },
  "an outgoing voter without an address": { ...plain, outgoing: ["n9"] },
  "a member that is also departing": { ...plain, departing: [{ id: "n1", address: "a:1" }] },
  "a promotion of an unknown node": { ...plain, promoting: ["n9"] },
  "a replacement without voters": { ...plain, replacement: { members: ["n1"], voters: [] } },
  "a replacement with a node that is not a member": { ...plain, replacement: { members: ["n9"], voters: ["n9"] } }
}

describe("an encoded membership", () => {
  it("round-trips", () => {
    const waiting = Membership.begin(plain, { _tag: "Replace", members: [{ id: "n3", address: "ü" }], voters: ["n3"] })
    const joint = Membership.begin(plain, { _tag: "Remove", id: "n2" })
    assert.isTrue(typeof waiting !== "string" && typeof joint !== "string")
    if (typeof waiting === "string" || typeof joint === "string") return
    for (const membership of [plain, waiting, joint, Membership.none]) {
      assert.deepStrictEqual(MembershipCodec.decode(MembershipCodec.encode(membership)), membership)
    }
  })

  it("matches the encoding of 8e6ccef unless it has a format", () => {
    const membership = Membership.make([{ id: "n1", address: "a:1", priority: 2, incarnation: 7 }])
    const text = (each: Membership.Membership) => new TextDecoder().decode(MembershipCodec.encode(each))
    const plain =
      `{"members":[{"id":"n1","address":"a:1","priority":2,"incarnation":7}],"voters":["n1"],"outgoing":[],"departing":[],"promoting":[]}`

    assert.strictEqual(text(membership), plain)
    assert.strictEqual(
      text({ ...membership, format: 1, origin: 4711 }),
      `{"format":1,"origin":4711,"membership":${plain}}`
    )
  })

  it("preserves the log format and the cluster ID", () => {
    for (const cluster of [{ format: 1 }, { format: 1, origin: 2 }, { format: 1, origin: Number.MAX_SAFE_INTEGER }]) {
      for (const membership of [{ ...plain, ...cluster }, { ...Membership.none, ...cluster }]) {
        assert.deepStrictEqual(MembershipCodec.decode(MembershipCodec.encode(membership)), membership)
      }
    }
  })

  it("preserves the index of the last change", () => {
    for (const cluster of [{}, { format: 1, origin: 2 }]) {
      const membership = { ...plain, ...cluster, lastChange: 7 }
      assert.deepStrictEqual(MembershipCodec.decode(MembershipCodec.encode(membership)), membership)
    }
  })

  it("is rejected if its format or cluster ID is invalid", () => {
    const membership = new TextDecoder().decode(MembershipCodec.encode(plain))
    for (const cluster of [`"format":99`, `"format":1,"origin":1`, `"format":1,"origin":1.5`, `"origin":4711`]) {
      assert.isUndefined(MembershipCodec.decode(new TextEncoder().encode(`{${cluster},"membership":${membership}}`)))
    }
  })

  it("is rejected if it lists unknown or duplicate nodes", () => {
    for (const [what, membership] of Object.entries(invalid)) {
      assert.isUndefined(MembershipCodec.decode(MembershipCodec.encode(membership)), what)
    }
  })

  it("is rejected if it is malformed", () => {
    for (const bytes of [new Uint8Array(), Uint8Array.of(255, 254), new TextEncoder().encode(`{"members":1}`)]) {
      assert.isUndefined(MembershipCodec.decode(bytes))
    }
  })
})
