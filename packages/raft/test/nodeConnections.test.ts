/** Tests how an operator finds its nodes. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Result } from "effect"
import { Unreachable } from "effect-raft/RaftError"
import type { Contact } from "effect-raft/Transport"
import { TestClock } from "effect/testing"
import { NodeConnections } from "../src/internal/remote/operator/nodeConnections.ts"

/** An operator that knows `given`. Only the node at the address `b` answers. */
const make = (given: ReadonlyArray<Contact>) => {
  const dialled: Array<string> = []
  const connected = new Set<string>()
  const dial = ({ address }: Contact) =>
    Effect.gen(function*() {
      dialled.push(address)
      yield* address === "silent" ? Effect.never : Effect.yieldNow
      if (address !== "b") {
        return yield* new Unreachable({ node: address, reason: "Absent", detail: `not at ${address}` })
      }
      connected.add("n1")
      return "n1"
    })
  const connection = { send: () => true, setMembers: () => Effect.void, peers: Effect.succeed([]), dial }
  const contacts = new NodeConnections(connection, { send: (id) => connected.has(id), listen: () => {} }, given)
  return { contacts, dialled, lose: () => connected.clear() }
}

describe("an operator", () => {
  it.effect("has one connection to a node, whoever asks for it", () =>
    Effect.gen(function*() {
      const { contacts, dialled } = make([{ id: "n1", address: "b" }])
      const both = Effect.all([contacts.reach("n1"), contacts.reach("n1")], { concurrency: "unbounded" })
      assert.deepStrictEqual(yield* both, ["n1", "n1"])
      assert.deepStrictEqual(dialled, ["b"])
    }))

  it.effect("finds out the id of a node that it knows by its address, and when the connection is another one", () =>
    Effect.gen(function*() {
      const { contacts, dialled, lose } = make([{ address: "a" }, { address: "b" }])
      assert.deepStrictEqual(contacts.configured, [])
      assert.deepStrictEqual([yield* contacts.reach("b"), yield* contacts.reach("b")], ["n1", "n1"])
      assert.deepStrictEqual([contacts.configured, contacts.idOf("b")], [["n1"], "n1"])
      const first = contacts.connectionOf("n1")
      lose()
      yield* contacts.reach("n1")
      assert.notStrictEqual(contacts.connectionOf("n1"), first)
      assert.deepStrictEqual(dialled, ["b", "b"])
    }))

  it.effect("tries the address that the members report if its own one does not work", () =>
    Effect.gen(function*() {
      const { contacts, dialled } = make([{ id: "n1", address: "a" }])
      contacts.updateMembers([{ id: "n1", address: "b" }])
      assert.strictEqual(yield* contacts.reach("n1"), "n1")
      assert.deepStrictEqual(dialled, ["a", "b"])
    }))

  it.effect("begins with the address that has worked, and ends with one that is silent", () =>
    Effect.gen(function*() {
      const { contacts, dialled, lose } = make([{ id: "n1", address: "silent" }])
      contacts.updateMembers([{ id: "n1", address: "b" }])
      const reach = Effect.timeoutOption(contacts.reach("n1"), 500)
      for (const expected of [["silent"], ["b"], ["b"]]) {
        yield* Effect.forkChild(reach, { startImmediately: true })
        yield* TestClock.adjust(500)
        assert.deepStrictEqual(dialled.splice(0), expected)
        lose()
      }
    }))

  it.effect("says what is wrong with its own address if no other one works either", () =>
    Effect.gen(function*() {
      const { contacts, dialled } = make([{ id: "n1", address: "a" }, { id: "n2", address: "b" }])
      contacts.updateMembers([{ id: "n1", address: "c" }, { id: "n2", address: "b" }])
      assert.strictEqual((yield* Effect.flip(contacts.reach("n1"))).detail, "not at a")
      assert.deepStrictEqual(dialled.splice(0), ["a", "c"])
      contacts.updateMembers([{ id: "n1", address: "a" }])
      yield* Effect.flip(contacts.reach("n1"))
      assert.deepStrictEqual(dialled, ["a"])
    }))

  it.effect("waits three seconds for a transport that connects by itself", () =>
    Effect.gen(function*() {
      const connected = new Set<string>()
      const connection = { send: () => true, setMembers: () => Effect.void, peers: Effect.succeed([]) }
      const notes = { send: (id: string) => connected.has(id), listen: () => {} }
      const contacts = new NodeConnections(connection, notes, [{ id: "n1", address: "a" }, { address: "b" }])
      const reach = Effect.forkChild(Effect.result(contacts.reach("n1")), { startImmediately: true })
      const late = yield* reach
      yield* TestClock.adjust(2900)
      assert.isUndefined(late.pollUnsafe())
      yield* TestClock.adjust(200)
      assert.include(JSON.stringify(late.pollUnsafe()), "there is no connection to a")
      const reached = yield* reach
      connected.add("n1")
      yield* TestClock.adjust(20)
      assert.deepStrictEqual(yield* Fiber.join(reached), Result.succeed("n1"))
      assert.strictEqual((yield* Effect.flip(contacts.reach("b"))).reason, "Unlisted")
    }))

  it("keeps the members that it knows, at its own addresses", () => {
    const { contacts } = make([{ id: "n1", address: "a" }, { id: "n3", address: "c" }])
    assert.deepStrictEqual(contacts.current, ["n1", "n3"])
    contacts.updateMembers([{ id: "n1", address: "inside" }, { id: "n2", address: "b" }])
    contacts.updateMembers([])
    assert.deepStrictEqual(contacts.current, ["n1", "n2"])
    const members = contacts.members.map(({ address, id }) => `${id} ${address}`)
    assert.deepStrictEqual(members, ["n1 a", "n2 b", "n3 c"])
  })
})
