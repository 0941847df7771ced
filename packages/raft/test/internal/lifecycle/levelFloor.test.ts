import { assert, it } from "@effect/vitest"
import { Effect, Layer, Logger, Schema } from "effect"
import { Locks, Operator, type Raft, RaftConfig, Replicated } from "effect-raft"
import { Transport } from "effect-raft/Transport"
import * as OldLevels from "../../../../../test/fixtures/OldLevels.ts"
import { pass, settle } from "../../../../../test/fixtures/VirtualTime.ts"
import * as TypedCluster from "../../clusters/TypedCluster.ts"

class Tags extends Replicated.Service<Tags>()("test/Tags", {
  state: Schema.mutable(Schema.Array(Schema.String)),
  commands: { Push: Replicated.command({ success: Schema.Int }) },
  queries: {}
}) {
  /** The seal fails this handler, because it changes its state in place. */
  static readonly layer = (options: Raft.Options) =>
    Tags.toLayer([], { Push: (tags) => [tags, tags.push("a")] })(options)
}

type Version<Self> = (options: Raft.Options) => ReturnType<Replicated.NodeLayer<Self>>

/** Runs a version with its own `featureLevel`. Level 4 stands for the previous release before `finalize`. */
const at = <Self>(featureLevel: number, version: Version<Self>): Version<Self> => (options) =>
  version(options).pipe(
    Layer.provide(featureLevel < 5 ? OldLevels.at(featureLevel) : Layer.orDie(RaftConfig.layer({ featureLevel })))
  )

const levelsOf = (cluster: Effect.Success<ReturnType<typeof TypedCluster.make>>) =>
  Effect.flatMap(
    settle(Effect.sleep(5000), 100),
    () => Effect.forEach(cluster.rafts(), ({ status }) => Effect.map(status, ({ featureLevel }) => featureLevel))
  )

const push = Tags.use((tags) => tags.Push())

it.effect("a node with handlers opens data below level 5 only with `featureLevel`, and a refusal changes nothing", () =>
  Effect.gen(function*() {
    const cluster = yield* TypedCluster.make({}, ["n1"])
    assert.strictEqual(yield* settle(Effect.provide(push, yield* cluster.start("n1", at(4, Tags.layer)))), 1)

    const { message } = yield* Effect.flip(cluster.start("n1", Tags.layer))
    for (const part of ["n1 is at feature level 4", "effect-raft 0.13.0", "RAFT_FEATURE_LEVEL=5"]) {
      assert.include(message, part)
    }
    assert.strictEqual(yield* settle(Effect.provide(push, yield* cluster.start("n1", at(4, Tags.layer)))), 2)

    yield* cluster.start("n1", at(5, Tags.layer))
    assert.deepStrictEqual(yield* levelsOf(cluster), [5])
    yield* cluster.start("n1", Tags.layer)
    assert.deepStrictEqual(yield* levelsOf(cluster), [5])
  }))

it.effect("a node with only built-in services raises its data to level 5 by itself", () =>
  Effect.gen(function*() {
    const cluster = yield* TypedCluster.make({}, ["n1"])
    yield* cluster.start("n1", at(4, Locks.layer))
    assert.deepStrictEqual(yield* levelsOf(cluster), [4])
    yield* cluster.start("n1", Locks.layer)
    assert.deepStrictEqual(yield* levelsOf(cluster), [5])
  }))

it.effect("an empty node that joins a cluster below level 5 and leads neither raises nor finalizes it", () =>
  Effect.gen(function*() {
    const cluster = yield* TypedCluster.make({}, ["n1"])
    yield* cluster.start("n1", at(4, Tags.layer))
    let log = ""
    const logger = Logger.layer([Logger.make(({ message }) => void (log += String(message)))])
    const joining = yield* cluster.start("n2", ({ id }) => Layer.provide(Tags.layer({ id, forwards: true }), logger))
    yield* pass(2000)
    yield* settle(cluster.rafts()[0]!.addVoter({ id: "n2", address: "n2" }))
    yield* settle(cluster.lead("n2"))
    assert.deepStrictEqual(yield* levelsOf(cluster), [4, 4])
    assert.strictEqual(yield* settle(Effect.provide(push, joining)), 1)

    const operator = yield* Effect.provideService(
      Operator.connect({ members: [{ id: "n2", address: "n2" }], name: "ada" }),
      Transport,
      Transport.of({ join: cluster.network.join })
    )
    assert.include(
      (yield* settle(Effect.flip(operator.node("n2").finalize))).message,
      "Transfer leadership to a member on 0.13.0"
    )
    assert.deepStrictEqual(yield* levelsOf(cluster), [4, 4])
    assert.include(
      log,
      "n2 is at feature level 4, and this version needs level 5, so the node cannot restart"
    )
  }))

it.effect.each([1, 4])(
  "rejects `featureLevel` %i, which asks for a rollback that no longer exists",
  (featureLevel) =>
    Effect.map(Effect.flip(RaftConfig.make({ featureLevel })), ({ message }) => {
      assert.include(message, `featureLevel is ${featureLevel}, but must be 0, or 5 or more`)
    })
)
