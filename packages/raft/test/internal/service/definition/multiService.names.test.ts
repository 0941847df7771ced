/** Tests services whose IDs are prefixes of each other. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Schema, Stream } from "effect"
import { Locks, Replicated } from "effect-raft"

const definition = {
  state: Schema.Int,
  commands: { Add: Replicated.command({}) },
  queries: { Total: Replicated.query({ success: Schema.Int }) }
}
const handlers = { Add: (total: number) => [total + 1, undefined] as const, Total: (total: number) => total }

class Outer extends Replicated.Service<Outer>()("app/Orders", definition) {}
class Inner extends Replicated.Service<Inner>()("app/Orders/v2", definition) {}
const [outer, inner] = [Outer.toLayer(0, handlers), Inner.toLayer(0, handlers)]

it.effect.each(["first", "second"])(
  "a service and its prefix, listed %s, have separate watches and changes",
  (position) =>
    TestCluster.scenario(
      (options) =>
        position === "first"
          ? Replicated.node([outer, inner, Locks.layer], options)
          : Replicated.node([Locks.layer, outer, inner], options),
      (cluster) =>
        cluster.leader.run(Effect.gen(function*() {
          const watched = yield* Effect.forkChild(Stream.runCollect(Stream.take(Replicated.watch(Inner, "Total"), 2)))
          const change = yield* Effect.forkChild(
            Stream.runCollect(
              Stream.take(Stream.filter(Replicated.changes(Outer), ({ _tag }) => _tag === "Applied"), 1)
            )
          )
          yield* Effect.sleep(1000)
          yield* Inner.use((service) => service.Add())
          assert.deepStrictEqual(yield* Effect.timeout(Fiber.join(watched), 1000), [0, 1])
          yield* Outer.use((service) => service.Add())
          assert.deepStrictEqual((yield* Fiber.join(change)).map((each) => each._tag === "Applied" && each.tag), [
            "Add"
          ])
        }))
    )
)

it("a node rejects a service whose commands would be ignored as those of a retired service", () => {
  assert.throws(
    () => Replicated.node([Locks.layer, Replicated.retired("app/Orders"), inner], { id: "n1" }),
    /app\/Orders\/v2.Add would be ignored as a command of the retired service app\/Orders/
  )
  Replicated.node([Locks.layer, Replicated.retired("app/Orders/v2"), outer], { id: "n1" })
  Replicated.node([inner, Replicated.retired("app/Orders")], { id: "n1" })
})

it("a node rejects two operations with the same name in the log", () => {
  class Clashing extends Replicated.Service<Clashing>()("app/Orders", {
    state: Schema.Int,
    commands: { "v2/Add": Replicated.command({}) },
    queries: {}
  }) {}
  const clashing = Clashing.toLayer(0, { "v2/Add": handlers.Add })
  assert.throws(() => Replicated.node([Locks.layer, clashing, inner], { id: "n1" }), /both named app\/Orders\/v2\/Add/)
})
