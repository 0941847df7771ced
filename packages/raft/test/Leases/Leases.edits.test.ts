/** Tests the advice for an edit of `onOutcome` that has no new version. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Logger, Schema } from "effect"
import { Leases, Replicated } from "effect-raft"

class Fleet extends Replicated.Service<Fleet>()("test/Fleet", {
  state: Schema.Struct({ alive: Leases.schema(), mark: Schema.String }),
  commands: { Join: Replicated.command({}) },
  queries: {}
}) {}

/** The handlers have the same source for each `mark`, so a node cannot tell which one was edited. */
const marking = (mark: string) =>
  Fleet.toLayer(
    { alive: Leases.empty, mark: "" },
    { Join: (state) => [{ ...state, alive: Leases.grant(state.alive, "a", 1000)[0] }, undefined] },
    { onOutcome: { alive: (state) => ({ ...state, mark }) } }
  )

it.effect("a member whose replay differs names `previousOutcome` if the service has leases", () => {
  const lines: Array<string> = []
  const logs = Logger.layer([Logger.make(({ message }) => lines.push(String(message)))])
  let mark = "down"
  return TestCluster.scenario(
    (options) => Layer.provide(Layer.suspend(() => marking(mark)(options)), logs),
    Effect.fn(function*(cluster) {
      yield* cluster.leader.run(Fleet.use((fleet) => fleet.Join()))
      yield* Effect.delay(cluster.node("n1").stop, "3 seconds")
      mark = "gone"
      yield* Effect.forkChild(cluster.start("n1"))
      yield* Effect.sleep("3 seconds")
      assert.match(lines.join("\n"), /a different state than before.*For `onOutcome`, use `previousOutcome`/)
    })
  )
})
