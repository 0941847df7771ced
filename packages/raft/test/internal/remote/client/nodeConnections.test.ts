/** Tests how an operator connects to nodes. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Result } from "effect"
import { Unreachable } from "effect-raft/RaftError"
import type { Contact } from "effect-raft/Transport"
import { TestClock } from "effect/testing"
import { NodeConnections } from "../../../../src/internal/remote/client/nodeConnections.ts"

/** An operator configured with `given`. Only the node at address `b` responds. */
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
  const connections = new NodeConnections(connection, { send: (id) => connected.has(id), listen: () => {} }, given)
  return { connections, dialled, disconnect: () => connected.clear() }
}

describe("an operator", () => {
  it.effect("shares one connection per node among concurrent callers", () =>
    Effect.gen(function*() {
      const { connections, dialled } = make([{ id: "n1", address: "b" }])
      const both = Effect.all([connections.reach("n1"), connections.reach("n1")], { concurrency: "unbounded" })
      assert.deepStrictEqual(yield* both, ["n1", "n1"])
      assert.deepStrictEqual(dialled, ["b"])
    }))

  it.effect("discovers the ID of a node from its address, and detects a new connection", () =>
    Effect.gen(function*() {
      const { connections, dialled, disconnect } = make([{ address: "a" }, { address: "b" }])
      assert.deepStrictEqual(connections.configured, ["a", "b"])
      assert.deepStrictEqual([yield* connections.reach("b"), yield* connections.reach("b")], ["n1", "n1"])
      assert.deepStrictEqual([connections.configured, connections.idOf("b")], [["a", "n1"], "n1"])
      const first = connections.connectionOf("n1")
      disconnect()
      yield* connections.reach("n1")
      assert.notStrictEqual(connections.connectionOf("n1"), first)
      assert.deepStrictEqual(dialled, ["b", "b"])
    }))

  it.effect("tries the address from the membership if the configured address fails", () =>
    Effect.gen(function*() {
      const { connections, dialled } = make([{ id: "n1", address: "a" }])
      connections.updateMembers([{ id: "n1", address: "b" }])
      assert.strictEqual(yield* connections.reach("n1"), "n1")
      assert.deepStrictEqual(dialled, ["a", "b"])
    }))

  it.effect("tries the last working address first, and an unresponsive address last", () =>
    Effect.gen(function*() {
      const { connections, dialled, disconnect } = make([{ id: "n1", address: "silent" }])
      connections.updateMembers([{ id: "n1", address: "b" }])
      const reach = Effect.timeoutOption(connections.reach("n1"), 500)
      for (const expected of [["silent"], ["b"], ["b"]]) {
        yield* Effect.forkChild(reach, { startImmediately: true })
        yield* TestClock.adjust(500)
        assert.deepStrictEqual(dialled.splice(0), expected)
        disconnect()
      }
    }))

  it.effect("reports the error of the configured address if all addresses fail", () =>
    Effect.gen(function*() {
      const { connections, dialled } = make([{ id: "n1", address: "a" }, { id: "n2", address: "b" }])
      connections.updateMembers([{ id: "n1", address: "c" }, { id: "n2", address: "b" }])
      assert.strictEqual((yield* Effect.flip(connections.reach("n1"))).detail, "not at a")
      assert.deepStrictEqual(dialled.splice(0), ["a", "c"])
      connections.updateMembers([{ id: "n1", address: "a" }])
      yield* Effect.flip(connections.reach("n1"))
      assert.deepStrictEqual(dialled, ["a"])
    }))

  it.effect("waits three seconds for a transport that connects automatically", () =>
    Effect.gen(function*() {
      const connected = new Set<string>()
      const connection = { send: () => true, setMembers: () => Effect.void, peers: Effect.succeed([]) }
      const notes = { send: (id: string) => connected.has(id), listen: () => {} }
      const connections = new NodeConnections(connection, notes, [{ id: "n1", address: "a" }, { address: "b" }])
      const reach = Effect.forkChild(Effect.result(connections.reach("n1")), { startImmediately: true })
      const late = yield* reach
      yield* TestClock.adjust(2900)
      assert.isUndefined(late.pollUnsafe())
      yield* TestClock.adjust(200)
      assert.include(JSON.stringify(late.pollUnsafe()), "there is no connection to a")
      const reached = yield* reach
      connected.add("n1")
      yield* TestClock.adjust(20)
      assert.deepStrictEqual(yield* Fiber.join(reached), Result.succeed("n1"))
      assert.strictEqual((yield* Effect.flip(connections.reach("b"))).reason, "Unlisted")
    }))

  it("keeps the known members, and prefers their configured addresses", () => {
    const { connections } = make([{ id: "n1", address: "a" }, { id: "n3", address: "c" }])
    assert.deepStrictEqual(connections.current, ["n1", "n3"])
    connections.updateMembers([{ id: "n1", address: "inside" }, { id: "n2", address: "b" }])
    connections.updateMembers([])
    assert.deepStrictEqual(connections.current, ["n1", "n2"])
    const members = connections.members.map(({ address, id }) => `${id} ${address}`)
    assert.deepStrictEqual(members, ["n1 a", "n2 b", "n3 c"])
  })
})

describe("a client with bare addresses", () => {
  it.effect("tries them before the address that a member reports", () =>
    Effect.gen(function*() {
      const { connections, dialled, disconnect } = make([{ address: "a" }, { address: "b" }])
      connections.updateMembers([{ id: "n1", address: "inside" }])
      assert.strictEqual(yield* connections.reach("n1"), "n1")
      disconnect()
      yield* connections.reach("n1")
      assert.deepStrictEqual(dialled, ["a", "b", "b"])
    }))

  it.effect("does not take another member for the one that it wants, and reports that member's error", () =>
    Effect.gen(function*() {
      const { connections, dialled } = make([{ address: "a" }, { address: "b" }])
      connections.updateMembers([{ id: "n1", address: "inside" }, { id: "n2", address: "c" }])
      assert.strictEqual((yield* Effect.flip(connections.reach("n2"))).detail, "not at c")
      assert.strictEqual(yield* connections.reach("n1"), "n1")
      assert.deepStrictEqual(dialled, ["a", "b", "c"])
    }))

  it.effect("waits only once for one that is unresponsive", () =>
    Effect.gen(function*() {
      const { connections, dialled } = make([{ address: "silent" }])
      connections.updateMembers([{ id: "n1", address: "b" }, { id: "n2", address: "c" }])
      yield* Effect.forkChild(Effect.timeoutOption(connections.reach("n2"), 500), { startImmediately: true })
      yield* TestClock.adjust(500)
      assert.strictEqual(yield* connections.reach("n1"), "n1")
      assert.deepStrictEqual(dialled, ["silent", "b"])
    }))

  it.effect("tries one that has failed only after the reported addresses", () =>
    Effect.gen(function*() {
      const { connections, dialled } = make([{ address: "c" }])
      connections.updateMembers([{ id: "n1", address: "b" }, { id: "n2", address: "a" }])
      yield* Effect.flip(connections.reach("n2"))
      assert.strictEqual(yield* connections.reach("n1"), "n1")
      assert.deepStrictEqual(dialled, ["c", "a", "b"])
    }))

  it.effect("dials only the member if the members report the same addresses", () =>
    Effect.gen(function*() {
      const { connections, dialled } = make([{ address: "a" }, { address: "c" }, { address: "b" }])
      connections.updateMembers([{ id: "n1", address: "b" }, { id: "n2", address: "a" }])
      yield* connections.reach("n1")
      assert.deepStrictEqual(dialled, ["b"])
    }))
})
