/** Tests the types and the ownership of the commands that remote clients send to a part. */
import { assert, it } from "@effect/vitest"
import { Cause, Context, Effect, Fiber, Layer } from "effect"
import * as Part from "effect-raft/Part"
import * as Replicated from "effect-raft/Replicated"
import { member, seeded } from "../../../../../test/fixtures/TestNodes.ts"
import * as OddCommands from "../../fixtures/OddCommands.ts"
import * as FakePart from "./FakePart.ts"
import * as MixedCluster from "./MixedCluster.ts"

const { errorOf, mixed, run } = MixedCluster

const Remote = Part.remote<"test/Words/Remote">(FakePart.Words.key)

const start = Effect.fnUntraced(function*(checkCommand: Part.Served["checkCommand"], isUnprefixed = false) {
  const { leader, transport } = yield* MixedCluster.make({
    ids: ["n1"],
    node: mixed({ isUnprefixed, served: { checkCommand } })
  })
  const client = yield* Layer.build(Layer.provide(Replicated.client([Remote], { members: [member("n1")] }), transport))
  return { disk: leader.disk, propose: Context.get(client, Remote).propose }
})

it.effect("a remote client sends the bytes of any view or array of bytes, and dies for other values", () =>
  seeded(Effect.gen(function*() {
    const { disk, propose } = yield* start(() => {})
    for (const [value, problem] of OddCommands.rejected) {
      const cause = yield* errorOf(Effect.sandbox(propose(value)))
      assert.isTrue(Cause.hasDies(cause))
      assert.strictEqual(String(Cause.squash(cause)), OddCommands.errorOf(problem))
    }
    yield* run(Effect.forEach([...OddCommands.accepted, ...OddCommands.wideViews.map(([view]) => view)], propose))
    assert.deepStrictEqual(disk.content.items, [...OddCommands.accepted.map(() => "ok"), "a", "a"])
  })))

it.effect.each([false, true])(
  "the caller and checkCommand may overwrite their bytes (unprefixed: %s)",
  (isUnprefixed) =>
    seeded(Effect.gen(function*() {
      const { disk, propose } = yield* start((command) => void command.fill(63, 1), isUnprefixed)
      const buffer = Buffer.from("#a")
      const caller = yield* Effect.forkChild(propose(buffer), { startImmediately: true })
      buffer.fill(0)
      yield* run(Fiber.join(caller))
      assert.deepStrictEqual(disk.content.items, ["a"])
    }))
)
