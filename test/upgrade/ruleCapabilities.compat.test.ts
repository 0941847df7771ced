/** 0.13.0 retires capabilities of normalization that this version requests: two by default, or all on request. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { type Context, Effect, Layer } from "effect"
import { Raft } from "effect-raft"
import { join } from "node:path"
import { importModule, importProgram } from "../released/Release.ts"
import { Names } from "./Names.ts"

const released = await importProgram<{ Names: typeof Names }>("b69da1e", join(import.meta.dirname, "Names.ts"))
const { NormalizesStates } = await importModule<{ NormalizesStates: Context.Reference<boolean> }>(
  "b69da1e",
  "effect-raft/dist/Replicated.js"
)

const versions = {
  released: released.Names.layer,
  unnormalized: (options: Raft.Options) =>
    Layer.provide(released.Names.layer(options), Layer.succeed(NormalizesStates, false)),
  current: Names.layer
}
type Version = keyof typeof versions

const ids = ["n1", "n2", "n3"]

/** Rolls through the versions, with two commands on each. Every node must keep the results of all earlier ones. */
const roll = (
  path: readonly [Version, ...Array<Version>],
  takesSnapshots: boolean,
  expected: ReadonlyArray<number>
) => {
  const running = new Map<string, Version>()
  return TestCluster.scenario(
    (options) => versions[running.get(options.id) ?? path[0]](options),
    Effect.fnUntraced(function*(cluster) {
      for (const [step, version] of path.entries()) {
        for (const id of ids) {
          if (takesSnapshots && id !== "n1") yield* cluster.node(id).run(Raft.Raft.use((raft) => raft.snapshot))
          running.set(id, version)
          yield* Effect.all([cluster.node(id).stop, cluster.start(id), Effect.sleep("5 seconds")])
        }
        for (const name of ["ann", "bob"]) yield* cluster.leader.run(Names.use(({ Put }) => Put({ name, age: 1 })))
        for (const id of ids) {
          const seen = yield* cluster.node(id).run(Names.use(({ Seen }) => Seen()))
          assert.deepStrictEqual(seen, expected.slice(0, 2 * step + 2), `${id} at step ${step}`)
          const { alarms = [] } = yield* cluster.node(id).run(Raft.Raft.use((raft) => raft.status))
          assert.deepStrictEqual(alarms, [])
        }
      }
    })
  )
}

it.effect.each([false, true])(
  "a cluster upgrades, rolls back and upgrades again (snapshots: %s)",
  (takesSnapshots) => roll(["released", "current", "released", "current"], takesSnapshots, [0, 1, 1, 1, 1, 1, 1, 1])
)

it.effect("the entries from while normalization was off replay as they ran, and it starts after the upgrade", () =>
  roll(["released", "unnormalized", "current", "unnormalized", "current"], false, [0, 1, 1, 2, 1, 1, 1, 2, 1, 1]))
