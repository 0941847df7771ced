import { assert, describe, it } from "@effect/vitest"
import { Membership } from "effect-raft/engine"
import { membership } from "../Nodes.ts"

const two = membership(["n1", "n2"])

/** Why the member cannot be added; undefined if it can. */
const faultOf = (member: unknown): string | undefined => {
  const change = { _tag: "AddLearner", member: member as Membership.Member } as const
  const begun = Membership.begin(two, change)
  return typeof begun === "string" ? begun : undefined
}

const withId = (id: string) => faultOf({ id, address: "host-3:7000" })
const at = (address: string) => faultOf({ id: "n3", address })

describe("a member that a user names", () => {
  it("has an id that a message can carry, in bytes", () => {
    assert.isUndefined(withId("x".repeat(255)))
    assert.match(withId("x".repeat(256)) ?? "", /takes more than 255 bytes/)
    assert.match(withId("ü".repeat(128)) ?? "", /takes more than 255 bytes/)
    assert.isUndefined(withId("🦀".repeat(63)))
    assert.match(withId("🦀".repeat(64)) ?? "", /takes more than 255 bytes/)
  })

  it("has an id that can be read and typed", () => {
    for (const id of ["n3\n", "n\u00003", "\u001b[2J", "n\ud800"]) assert.match(withId(id) ?? "", /cannot be printed/)
    for (const id of [" n3", "n3 ", " "]) assert.match(withId(id) ?? "", /begins or ends with a space/)
    for (const id of ["n3", "node 3", "eu/3", "узел-3"]) assert.isUndefined(withId(id))
  })

  it("has an address that leads others to it", () => {
    for (
      const host of ["0.0.0.0", "0", "[::]", "[0:0:0:0:0:0:0:0]", "[::ffff:0.0.0.0]", "000.000.000.000", "0x0", "*"]
    ) {
      assert.match(at(`${host}:7000`) ?? "", /is an address to listen on/, host)
    }
    for (const address of ["host-3:0", "host-3:65536", "[::1]:00"]) assert.match(at(address) ?? "", /a port is/)
    assert.match(at(":7000") ?? "", /has no host/)
    assert.match(at("host-3:7000 ") ?? "", /contains spaces/)
    for (const address of ["host-3:7000", "10.0.0.3:7000", "[::1]:7000", "unix:/run/n3.sock", "n3", ""]) {
      assert.isUndefined(at(address), address)
    }
  })

  it("shares its address with nobody", () => {
    const three = Membership.make([{ id: "n1", address: "host-1:7000" }, { id: "n2", address: "host-2:7000" }])
    const member = { id: "n3", address: "host-2:7000" }

    assert.strictEqual(
      Membership.begin(three, { _tag: "AddVoter", member }),
      "n3 and n2 have the same address, host-2:7000"
    )
  })

  it("has attributes that can be written down", () => {
    const member = { id: "n3", address: "host-3:7000" }

    assert.match(faultOf({ ...member, metadata: { zone: 4 } }) ?? "", /an attribute of the wrong type/)
    assert.match(faultOf({ ...member, metadata: { zone: undefined } }) ?? "", /an attribute of the wrong type/)
    assert.match(faultOf({ ...member, incarnation: 1.5 }) ?? "", /an attribute of the wrong type/)
    assert.match(faultOf({ id: 3, address: "host-3:7000" }) ?? "", /an attribute of the wrong type/)
    assert.match(faultOf({ ...member, metadata: { text: "x".repeat(5000) } }) ?? "", /more than 4096 bytes/)
    assert.isUndefined(faultOf({ ...member, metadata: { zone: "b" }, priority: 2 }))
  })

  it("is not asked again: what an earlier version has stored stays, and other members can be changed", () => {
    const stored = Membership.make([{ id: "n1", address: "0.0.0.0:7000" }, { id: " n2", address: "host-2:7000" }])
    const begun = Membership.begin(stored, { _tag: "AddVoter", member: { id: "n3", address: "host-3:7000" } })

    assert.notStrictEqual(typeof begun, "string")
  })
})
