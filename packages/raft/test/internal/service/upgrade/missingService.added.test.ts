/** Tests the divergence check and log replay during a rolling upgrade that adds a service. */
import { RunningClock } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger, Schema } from "effect"
import { Locks, Raft, Replicated, ReplicatedRef } from "effect-raft"
import * as VirtualTime from "../../../../../../test/fixtures/VirtualTime.ts"
import * as TypedCluster from "../../../clusters/TypedCluster.ts"

const virtualTime = Layer.merge(Layer.provideMerge(RunningClock.layer, VirtualTime.layer), Logger.layer([]))

const definition = { state: Schema.Int, commands: { Add: Replicated.command({}) }, queries: {} }
class Existing extends Replicated.Service<Existing>()("test/Existing", definition) {}
class Added extends Replicated.Service<Added>()("test/Added", { state: Schema.String, commands: {}, queries: {} }) {}
class Twin extends Replicated.Service<Twin>()("test/Twin", definition) {}
class Flag extends ReplicatedRef.Service<Flag>()("test/Flag", { schema: Schema.Boolean, initial: false }) {}

const adding = (step: number) => ({ Add: (sum: number) => [sum + step, undefined] as const })

const upgraded = (step: number, initial = "") => (options: Raft.Options) =>
  Replicated.node([Existing.toLayer(0, adding(step)), Added.toLayer(initial, {})], options)

const [existing, twin] = [Existing.toLayer(0, adding(1)), Twin.toLayer(500, adding(1))]
const twinLast = (options: Raft.Options) => Replicated.node([existing, twin], options)
const twinFirst = (options: Raft.Options) => Replicated.node([twin, existing], options)

it.effect.each([
  { name: "a correct upgrade raises no alarm", versions: [upgraded(1), upgraded(1), upgraded(1)], diverged: [] },
  { name: "a fault in the existing service is found on the first node", versions: [upgraded(100)], diverged: ["n1"] },
  {
    name: "the initial state of the added service is compared once all nodes run it",
    versions: [upgraded(1, "other"), upgraded(1), upgraded(1)],
    diverged: ["n1"]
  },
  {
    name: "a member that swaps two similar services has the same state",
    versions: [twinLast, twinLast, twinFirst],
    diverged: []
  }
])("$name", ({ diverged, versions }) =>
  Effect.gen(function*() {
    const cluster = yield* TypedCluster.make()
    const nodes = yield* Effect.forEach(TypedCluster.ids, (id) => cluster.start(id, existing))
    yield* Effect.forEach(nodes, (node) => Context.get(node, Existing).Add({}))
    for (const [at, version] of versions.entries()) {
      yield* Effect.andThen(cluster.start<Existing>(`n${at + 1}`, version), Effect.sleep("15 seconds"))
    }
    for (const raft of cluster.rafts()) {
      const { alarms, id } = yield* raft.status
      // The faulty member may also report that its replay contradicts its own hash.
      const shared = alarms.filter(({ kind }) => kind !== "replay" || id !== diverged[0])
      assert.deepStrictEqual(shared.map(({ about }) => about), diverged)
    }
  }).pipe(Effect.provide(virtualTime), Effect.scoped))

const Untagged = Schema.Union([Schema.Struct({ x: Schema.Int }), Schema.Struct({ y: Schema.Int })])
class Shapes extends Replicated.Service<Shapes>()("test/Shapes", { state: Untagged, commands: {}, queries: {} }) {}

const fields = { owner: Schema.NonEmptyString, limit: Schema.Union([Schema.FiniteFromString, Schema.Literal("none")]) }
const operations = { commands: {}, queries: { Limit: Replicated.query({ success: Schema.String }) } }
class Plan extends Replicated.Service<Plan>()("test/Plan", { ...operations, state: Schema.Struct(fields) }) {}
class PlanWithShape extends Replicated.Service<Plan>()("test/Plan", {
  ...operations,
  state: Schema.Struct({ ...fields, shape: Schema.optionalKey(Untagged) })
}) {}

/** The empty owner fails its check. The oldest codec then disables all checks, and decodes "none" as NaN. */
const unowned = { owner: "", limit: "none" } as const
const handlers = { Limit: ({ limit }: { readonly limit: unknown }) => String(limit) }
const plan = Plan.toLayer(unowned, handlers)

it.effect.each<{ where: string; version: (options: Raft.Options) => ReturnType<typeof plan> }>([
  { where: "service", version: (options) => Replicated.node([plan, Shapes.toLayer({ x: 1 }, {})], options) },
  { where: "field", version: PlanWithShape.toLayer(unowned, handlers) }
])("an untagged union in an added $where does not change how the log replays", ({ version }) =>
  Effect.gen(function*() {
    const cluster = yield* TypedCluster.make({}, ["n1"])
    for (const each of [plan, version]) {
      const service = Context.get(yield* cluster.start("n1", each), Plan)
      assert.strictEqual(yield* Effect.delay(service.Limit(), "3 seconds"), "none")
    }
  }).pipe(Effect.provide(virtualTime), Effect.scoped))

it.effect("an internal command that two built-in services share does not disable the comparison", () =>
  Effect.gen(function*() {
    const cluster = yield* TypedCluster.make()
    const start = (id: string, ...layers: ReadonlyArray<Replicated.NodeLayer<never>>) =>
      Effect.tap(
        cluster.start(id, (options) => Replicated.node([Locks.layer, ...layers], options)),
        Effect.sleep(15_000)
      )
    yield* Effect.forEach(TypedCluster.ids, (id) => start(id, existing))
    const n1 = yield* start("n1", Existing.toLayer(7, adding(1)), Flag.layer)
    assert.deepStrictEqual((yield* Context.get(n1, Raft.Raft).status).alarms.map(({ about }) => about), ["n1"])
  }).pipe(Effect.provide(virtualTime), Effect.scoped))
