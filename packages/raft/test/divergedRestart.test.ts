import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Effect, Logger, Schema } from "effect"
import { type Raft, Replicated } from "effect-raft"

class Cell extends Replicated.Service<Cell>()("app/Cell", {
  state: Schema.String,
  commands: { Set: Replicated.command({}) },
  queries: { Get: Replicated.query({ success: Schema.String }) }
}) {}

it.effect.each([
  { afterRestart: "wrong", expected: "Busy" },
  { afterRestart: "correct", expected: "correct" }
])("an outvoted member restarts with a $afterRestart handler while another is down", ({ afterRestart, expected }) => {
  let ofN2 = "wrong"
  const layer = (options: Raft.Options) =>
    Cell.toLayer("", { Set: () => [options.id === "n2" ? ofN2 : "correct", undefined], Get: (text) => text })(options)
  const read = Effect.catch(Cell.use((cell) => cell.Get()), ({ _tag }) => Effect.succeed(_tag))
  const results: Array<string> = []
  return TestCluster.scenario(layer, (cluster) =>
    Effect.gen(function*() {
      yield* cluster.node("n1").run(Cell.use((cell) => cell.Set({})))
      yield* Effect.sleep("5 seconds")
      for (const id of ["n2", "n3"]) yield* cluster.node(id).stop
      ofN2 = afterRestart
      yield* cluster.start("n2")
      // An idle leader repeats its hash request after 10 seconds.
      yield* Effect.sleep("15 seconds")
      for (const id of ["n1", "n2"]) results.push(yield* cluster.node(id).run(read))
    })).pipe(
      // The scenario itself reports the divergence.
      Effect.exit,
      Effect.map(() => assert.deepStrictEqual(results, ["correct", expected])),
      Effect.provide(Logger.layer([]))
    )
})
