/** Adds leases to a service whose remote clients run the previous release, and do not know that field. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Logger, Schedule, Schema, Stream } from "effect"
import * as Current from "effect-raft"
import { Transport } from "effect-raft/Transport"
import { importModule, latest, versions } from "../released/Release.ts"

const { Replicated: Old } = await importModule<typeof Current>(latest, "effect-raft/dist/index.js")
const { Leases, Replicated } = Current

const members = ["n1", "n2", "n3"].map((id) => ({ id, address: id }))

const definitionOn = ({ command, query }: typeof Replicated) => ({
  state: Schema.Struct({ count: Schema.Int, down: Schema.Int }),
  commands: { Add: command({ success: Schema.Int }) },
  queries: { Down: query({ success: Schema.Int }) }
})
const handlers = {
  Add: <S extends { count: number }>(state: S) => [{ ...state, count: state.count + 1 }, state.count + 1] as const,
  Down: ({ down }: { readonly down: number }) => down
}

const OldFleet = Old.Service<"Fleet">()("test/Fleet", definitionOn(Old))
const older = OldFleet.toLayer({ count: 0, down: 0 }, handlers)

const { commands, queries, state } = definitionOn(Replicated)
const Fleet = Replicated.Service<"Fleet">()("test/Fleet", {
  state: Schema.Struct({ ...state.fields, alive: Leases.schema() }),
  commands: { ...commands, Join: Replicated.command({}) },
  queries
})
const newer = Fleet.toLayer(
  { count: 0, down: 0, alive: Leases.empty },
  { ...handlers, Join: (state) => [{ ...state, alive: Leases.grant(state.alive, "a", "2 seconds")[0] }, undefined] },
  { onOutcome: { alive: (state) => ({ ...state, down: state.down + 1 }) } }
)

it.effect("its commands, watches and changes continue through the rollout and an expiry", () => {
  let layer = older
  return TestCluster.scenario(
    (options: Current.Raft.Options) => layer(options),
    Effect.fnUntraced(function*(cluster) {
      const transport = Layer.succeed(Transport, { join: cluster.network.join })
      const old = yield* Layer.build(Layer.provide(Old.client([OldFleet], { members }), transport))
      const collect = Effect.fnUntraced(function*<A, E>(stream: Stream.Stream<A, E, "Fleet">) {
        const all: Array<A> = []
        const run = Effect.provide(Stream.runForEach(stream, (each) => Effect.sync(() => all.push(each))), old)
        return { all, fiber: yield* Effect.forkChild(run) }
      })
      const add = Stream.fromEffectSchedule(OldFleet.use((fleet) => fleet.Add()), Schedule.spaced(500))
      const counts = yield* collect(add)
      const downs = yield* collect(Old.watch(OldFleet, "Down"))
      const changes = yield* collect(Old.changes(OldFleet))
      yield* Effect.sleep(2000)

      layer = newer
      for (const { id } of members) yield* Effect.all([cluster.node(id).stop, cluster.start(id), Effect.sleep(3000)])
      yield* cluster.leader.run(Fleet.use((fleet) => fleet.Join()))
      yield* Effect.sleep(5000)

      for (const { fiber } of [counts, downs, changes]) assert.isUndefined(fiber.pollUnsafe())
      assert.deepStrictEqual(counts.all, counts.all.map((_, index) => index + 1))
      assert.deepStrictEqual(downs.all, [0, 1])
      // The client lacks `Join`, so it misses that command.
      const expiry = versions[latest] === "0.13.0" ? "Due" : "Expired"
      const tags = changes.all.map(({ _tag }) => _tag)
      assert.deepStrictEqual(tags.filter((tag) => tag !== "Applied").slice(-2), ["Missed", expiry])
      assert.strictEqual(tags.at(-1), "Applied")
    }),
    { config: { electionTimeout: 500, heartbeatInterval: 75 } }
  ).pipe(Effect.provide(Logger.layer([])))
})
