import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Exit, Layer } from "effect"
import { MemoryNetwork, MemoryStorage, Raft, StateMachine } from "effect-raft"
import type { Membership } from "effect-raft/engine"
import { Transport } from "effect-raft/Transport"
import { elapse, seeded } from "../../../../../test/fixtures/TestNodes.ts"

const machine = StateMachine.make({
  apply: () => undefined,
  read: () => undefined,
  snapshot: () => Uint8Array.of(1),
  restore: () => undefined
})

const network = MemoryNetwork.make()

/** A transport that cannot connect to `nowhere`. */
const join: Transport["Service"]["join"] = (self, receive) =>
  Effect.map(network.join(self, receive), (connection) => ({
    ...connection,
    faultOfMember: ({ address }) => address === "nowhere" ? "nowhere is not a valid address" : undefined
  }))

const start = (members: ReadonlyArray<Membership.Member>, disk = MemoryStorage.makeDisk()) =>
  Layer.build(
    Raft.layer({ id: "n1", bootstrap: { members } }).pipe(
      Layer.provide(Layer.succeed(StateMachine.StateMachine, machine)),
      Layer.provide(MemoryStorage.layerDisk(disk)),
      Layer.provide(Layer.succeed(Transport, Transport.of({ join })))
    )
  ).pipe(Effect.map((services) => Context.get(services, Raft.Raft)))

/** Starts n1 with these initial members, proposes a command and stops. Returns the startup error, if any. */
const startError = (members: ReadonlyArray<Membership.Member>, disk?: MemoryStorage.MemoryDisk) =>
  start(members, disk).pipe(
    Effect.flatMap(({ propose }) => elapse(propose("a"), 1000)),
    Effect.scoped,
    Effect.match({ onFailure: ({ message }) => message, onSuccess: () => undefined })
  )

const n1 = { id: "n1", address: "host-1:7301" }
const witness = { id: "n2", address: "host-2:7301", isWitness: true }

const rejected: ReadonlyArray<readonly [string, ReadonlyArray<Membership.Member>, RegExp]> = [
  ["with a member at a wildcard address", [n1, { id: "n2", address: "0.0.0.0:7301" }], /is a wildcard listen address/],
  [
    "that it does not belong to, and explains how to join instead",
    [witness],
    /not among the initial members n2\. .* omit it if n1 is joining an existing cluster/
  ],
  ["with two members at one address", [n1, { id: "n2", address: n1.address }], /have the same address/],
  ["with an ID that is too long for a message", [n1, { id: "x".repeat(256), address: "h:1" }], /longer than 255 bytes/],
  [
    "with an address that its transport cannot use",
    [n1, { id: "n2", address: "nowhere" }],
    /^n2: nowhere is not a valid address/
  ],
  ["in which no member can become leader", [{ ...n1, priority: 0 }, witness], /no initial member can become leader/]
]

describe("a node does not bootstrap a cluster", () => {
  for (const [title, members, expected] of rejected) {
    it.effect(title, () => seeded(Effect.map(startError(members), (detail) => assert.match(detail ?? "", expected))))
  }
})

describe("a node starts", () => {
  it.effect("alone at any address, and later with any member list, because its log has the membership", () =>
    seeded(Effect.gen(function*() {
      const disk = MemoryStorage.makeDisk()
      const zeros = { id: "n1", address: "0.0.0.0:0" }

      assert.isUndefined(yield* startError([zeros], disk))
      assert.isUndefined(yield* startError([zeros, { ...zeros, id: "n2" }], disk))
    })))
})

describe("a membership change", () => {
  it.effect("is rejected if the transport cannot use a new address", () =>
    seeded(Effect.gen(function*() {
      const { addLearner } = yield* start([n1])

      const exit = yield* elapse(Effect.flip(addLearner({ id: "n2", address: "nowhere" })), 1000)

      assert.strictEqual(Exit.isSuccess(exit) && exit.value.message, "n2: nowhere is not a valid address")
    })))
})
