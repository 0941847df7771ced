/** Tests that the error message for a programming error names the service, the command and the field. */
import { assert, describe, it } from "@effect/vitest"
import { Cause, Context, Effect, Exit, Schema, Stream } from "effect"
import * as Raft from "effect-raft/Raft"
import * as Replicated from "effect-raft/Replicated"
import { CommandFailed } from "effect-raft/StateMachine"
import { TestClock } from "effect/testing"
import * as TestNodes from "../../../../../../test/fixtures/TestNodes.ts"
import * as TypedCluster from "../../../clusters/TypedCluster.ts"
import { logged } from "../../../clusters/TypedNodes.ts"

// With this type, the compiler accepts values that the schemas reject.
type Codec = Schema.Codec<unknown, unknown>
const Tea: Codec = Schema.Finite
const state: Codec = Schema.Struct({ open: Schema.Boolean, prices: Schema.Struct({ tea: Schema.Finite }) })
const shopWith = (tea: unknown) => ({ open: true, prices: { tea } })

const Shop = Replicated.Service()("app/Shop", {
  state,
  commands: { Price: Replicated.command({ payload: { tea: Tea }, success: Schema.Void }) },
  queries: {}
})

const price = { position: { term: 1, index: 7 }, payload: Shop.encodeCommand("Price", { tea: 1 }) }

describe("the error message", () => {
  it("for an invalid payload", () => {
    assert.throws(
      () => Shop.encodeCommand("Price", { tea: "free" }),
      /the payload of app\/Shop\.Price .* number.*"tea"/
    )
  })

  it.effect("for an invalid new state", () =>
    Effect.gen(function*() {
      const shop = yield* Shop.toLayer(shopWith(1), { Price: () => [shopWith("free"), undefined] }).machine
      const [reply] = yield* shop.apply([price])
      assert.match(String(reply instanceof CommandFailed && reply.defect), /app\/Shop\.Price returned .*"tea"/)
    }))

  it.effect("for an invalid initial state and its snapshot", () => {
    const log = logged()
    return Effect.gen(function*() {
      const shop = yield* Shop.toLayer(shopWith(Number.NaN), { Price: (now) => [now, undefined] }).machine
      assert.match(log.lines.join("\n"), /the initial state of app\/Shop does not round-trip .*prices/)
      const exit = yield* Effect.exit(Stream.runDrain(Stream.unwrap(shop.snapshot)))
      assert.match(String(Exit.isFailure(exit) && Cause.squash(exit.cause)), /the state of app\/Shop .*prices/)
    }).pipe(Effect.provide(log.layer))
  })

  it.effect("for an unknown command, which is not appended to the log", () =>
    Effect.gen(function*() {
      const { start } = yield* TypedCluster.make()
      const services = yield* start("n1", (options) =>
        Shop.toLayer(shopWith(1), { Price: (now) => [now, undefined] })({
          ...options,
          bootstrap: { members: [{ id: "n1", address: "n1" }] }
        }))
      const { propose, status } = Context.get(services, Raft.Raft)
      yield* TestClock.adjust("2 seconds")
      const { last } = yield* status
      const exit = yield* TestNodes.result(propose(`["Rob",{}]`))
      assert.match(String(Exit.isFailure(exit) && Cause.squash(exit.cause)), /this version has no command Rob/)
      assert.strictEqual((yield* status).last, last)
    }))

  it.effect("for a client request to a node without a service", () =>
    Effect.gen(function*() {
      const { raft } = yield* Effect.map(TestNodes.make({ ids: ["n1"] }), (nodes) => nodes.get("n1"))
      const exit = yield* Effect.exit(
        Effect.provideService(Replicated.handleRequest("{}", { allows: () => true }), Raft.Raft, raft)
      )
      assert.match(String(Exit.isFailure(exit) && Cause.squash(exit.cause)), /this node runs no typed service/)
    }))

  it.effect("for a command that overflows the stack", () =>
    Effect.gen(function*() {
      const endless = (): readonly [unknown, undefined] => [endless(), undefined]
      const shop = yield* Shop.toLayer(shopWith(1), { Price: endless }).machine
      const exit = yield* Effect.exit(shop.apply([price]))
      assert.match(
        String(Exit.isFailure(exit) && Cause.squash(exit.cause)),
        /app\/Shop\.Price in entry 7 ran out of stack/
      )
    }))
})
