/** Tests the recipe "Add a command" of `docs/guide/parts.md`. */
import { RaftNode } from "@effect-raft/node"
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, Stream } from "effect"
import { Locks, Part } from "effect-raft"

class Echo extends Context.Service<Echo, Part.Access>()("test/Echo") {}

const ability = "test/Echo/reset"

const older: Part.Machine = {
  apply: (commands) => Effect.succeed(commands.map(({ payload }) => Buffer.from(payload).toString())),
  read: () => Effect.void,
  snapshot: Effect.succeed(Stream.make(Uint8Array.of(0))),
  restore: Stream.runDrain
}

const newer: Part.Machine = {
  ...older,
  abilities: [ability],
  checkFor: (_others, agreed = []) => ({
    isUniform: agreed.includes(ability),
    obstacle: (command) =>
      Buffer.from(command).toString() === "reset" && !agreed.includes(ability) ? { reason: "upgrade" } : undefined
  })
}

it.effect("a part's new command is Busy until every member has it, while all other commands work", () => {
  let machine = older
  const open = Effect.sync(() => ({ machine, connect: (client: Part.Access) => Effect.succeed({ client }) }))
  const node = Layer.suspend(() => RaftNode.serve([Part.make({ id: Echo.key, provides: Echo, open })]))
  return TestCluster.scenario(node, (cluster) =>
    Effect.gen(function*() {
      const propose = (text: string) => cluster.node("n1").run(Echo.use(({ propose }) => propose(text)))
      const upgrade = (id: string) => Effect.all([cluster.node(id).stop, cluster.start(id), Effect.sleep("20 seconds")])
      yield* propose("visit")
      machine = newer
      yield* upgrade("n1")
      assert.strictEqual((yield* Effect.flip(propose("reset")))._tag, "Busy")
      assert.strictEqual(yield* propose("visit"), "visit")
      yield* cluster.node("n2").run(Locks.withLock("lock", () => Effect.void))
      yield* Effect.forEach(["n2", "n3"], upgrade)
      assert.strictEqual(yield* propose("reset"), "reset")
    }))
})
