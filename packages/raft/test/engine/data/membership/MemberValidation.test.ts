import { assert, describe, it } from "@effect/vitest"
import { Membership } from "effect-raft/engine"
import { membership } from "../../../fixtures/Nodes.ts"

const two = membership(["n1", "n2"])

/** Why the member cannot be added, or `undefined` if it can. */
const errorOf = (member: unknown): string | undefined => {
  const change = { _tag: "AddLearner", member: member as Membership.Member } as const
  const started = Membership.begin(two, change)
  return typeof started === "string" ? started : undefined
}

const withId = (id: string) => errorOf({ id, address: "host-3:7000" })
const at = (address: string) => errorOf({ id: "n3", address })

describe("member validation", () => {
  it("limits the ID to the bytes that fit in a message", () => {
    assert.isUndefined(withId("x".repeat(255)))
    assert.match(withId("x".repeat(256)) ?? "", /is longer than 255 bytes/)
    assert.match(withId("ü".repeat(128)) ?? "", /is longer than 255 bytes/)
    assert.isUndefined(withId("🦀".repeat(63)))
    assert.match(withId("🦀".repeat(64)) ?? "", /is longer than 255 bytes/)
  })

  it("rejects an ID with unprintable characters or surrounding whitespace", () => {
    for (const id of ["n3\n", "n\u00003", "\u001b[2J", "n\ud800"]) {
      assert.match(withId(id) ?? "", /contains unprintable characters/)
    }
    for (const id of [" n3", "n3 ", " "]) assert.match(withId(id) ?? "", /starts or ends with whitespace/)
    for (const id of ["n3", "node 3", "eu/3", "узел-3"]) assert.isUndefined(withId(id))
  })

  it("rejects an address that other nodes cannot connect to", () => {
    for (
      const host of ["0.0.0.0", "0", "[::]", "[0:0:0:0:0:0:0:0]", "[::ffff:0.0.0.0]", "000.000.000.000", "0x0", "*"]
    ) {
      assert.match(at(`${host}:7000`) ?? "", /is a wildcard listen address/, host)
    }
    for (const address of ["host-3:0", "host-3:65536", "[::1]:00"]) {
      assert.match(at(address) ?? "", /has an invalid port/)
    }
    assert.match(at(":7000") ?? "", /has no host/)
    assert.match(at("host-3:7000 ") ?? "", /contains spaces/)
    for (const address of ["host-3:7000", "10.0.0.3:7000", "[::1]:7000", "unix:/run/n3.sock", "n3", ""]) {
      assert.isUndefined(at(address), address)
    }
  })

  it("rejects a duplicate address", () => {
    const three = Membership.make([{ id: "n1", address: "host-1:7000" }, { id: "n2", address: "host-2:7000" }])
    const member = { id: "n3", address: "host-2:7000" }

    assert.strictEqual(
      Membership.begin(three, { _tag: "AddVoter", member }),
      "n3 and n2 have the same address, host-2:7000"
    )
  })

  it("rejects attributes that cannot be stored", () => {
    const member = { id: "n3", address: "host-3:7000" }

    assert.match(errorOf({ ...member, metadata: { zone: 4 } }) ?? "", /an attribute of the wrong type/)
    assert.match(errorOf({ ...member, metadata: { zone: undefined } }) ?? "", /an attribute of the wrong type/)
    assert.match(errorOf({ ...member, incarnation: 1.5 }) ?? "", /an attribute of the wrong type/)
    assert.match(errorOf({ id: 3, address: "host-3:7000" }) ?? "", /an attribute of the wrong type/)
    assert.match(errorOf({ ...member, metadata: { text: "x".repeat(5000) } }) ?? "", /is larger than 4096 bytes/)
    assert.isUndefined(errorOf({ ...member, metadata: { zone: "b" }, priority: 2 }))
  })

  it("skips members stored by an older version, so that other members can still be changed", () => {
    const stored = Membership.make([{ id: "n1", address: "0.0.0.0:7000" }, { id: " n2", address: "host-2:7000" }])
    const started = Membership.begin(stored, { _tag: "AddVoter", member: { id: "n3", address: "host-3:7000" } })

    assert.notStrictEqual(typeof started, "string")
  })
})
