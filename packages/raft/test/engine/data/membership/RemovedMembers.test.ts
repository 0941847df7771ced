import { Log, Membership } from "effect-raft/engine"
import * as MembershipCodec from "effect-raft/MembershipCodec"
import { expect, it } from "vitest"
import { carryOver, diskOf, maxRemoved } from "../../../../src/engine/data/membership/RemovedMembers.ts"

const withMembers = (format: number, ...members: ReadonlyArray<{ id: string; incarnation?: number }>) => ({
  ...Membership.make([{ id: "n0", incarnation: 1 }, ...members].map((member) => ({ ...member, address: member.id }))),
  format
})

/** A log that is compacted up to this membership. */
const logOf = (membership: Membership.Membership) => Log.empty(membership)

const unseen = () => undefined
const n1 = { id: "n1", incarnation: 11 }

it("lists only the latest removed members, which survive encoding", () => {
  let membership: Membership.Membership = withMembers(2)
  for (let i = 1; i <= maxRemoved + 2; i++) {
    membership = carryOver(logOf(membership), withMembers(2, { id: `n${i}`, incarnation: i }), unseen)
  }
  const log = logOf(MembershipCodec.decode(MembershipCodec.encode(membership))!)
  expect(membership.removed).toHaveLength(maxRemoved)
  expect([diskOf(log, "n1"), diskOf(log, "n2")]).toEqual([undefined, 2])
})

it("stores nothing below feature level 2, and takes earlier removals from the log", () => {
  const before = logOf(withMembers(1, n1))
  const membership = carryOver(before, withMembers(1), unseen)
  expect(membership).toStrictEqual(withMembers(1))
  const log = { ...before, memberships: [{ index: 1, membership }] }
  expect(diskOf(log, "n1")).toBe(11)
  expect(carryOver(log, withMembers(2), unseen).removed).toEqual([n1])
})

it("lists a member without a recorded disk only if the leader has seen its disk", () => {
  const log = logOf(withMembers(2, { id: "n1" }))
  expect(carryOver(log, withMembers(2), unseen).removed).toBeUndefined()
  expect(carryOver(log, withMembers(2), () => 11).removed).toEqual([n1])
})

it("binds a returning member to its disk", () => {
  const next = { ...withMembers(2, { id: "n1" }), removed: [n1] }
  expect(carryOver(logOf({ ...withMembers(2), removed: [n1] }), next, unseen)).toStrictEqual(withMembers(2, n1))
})
