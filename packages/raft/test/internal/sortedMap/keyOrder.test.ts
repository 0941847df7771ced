/** Tests that the keys of a live `SortedMap` equal those of its restored snapshot. */
import { RunningClock } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger, Schema } from "effect"
import { Raft, Replicated, SortedMap } from "effect-raft"
import { inspect } from "node:util"
import * as TypedCluster from "../../clusters/TypedCluster.ts"

const virtualTime = Layer.merge(RunningClock.layer, Logger.layer([]))

type KeySchema = Schema.Codec<SortedMap.Key, SortedMap.Key>

const Optional = Schema.Tuple([Schema.String, Schema.optionalKey(Schema.String)])
const Pair = Schema.Tuple([Schema.Int, Schema.String])

it.effect.each<readonly [string, KeySchema, ReadonlyArray<SortedMap.Key>]>([
  ["a tuple that keeps -0", Pair, [[-0, "a"]]],
  ["a tuple that loses -0", Schema.fromJsonString(Pair), [[-0, "a"]]],
  ["a tuple that replaces an equal key", Schema.fromJsonString(Pair), [[0, "a"], [-0, "a"]]],
  ["-0 that replaces 0", Schema.fromJsonString(Schema.Int), [0, -0]],
  // Only untyped code can use an optional element in a key.
  ["an optional element and extra properties", Optional as KeySchema, ["ab".match(/(a)b/)!]],
  ["an untyped key with extra properties", Schema.Any, ["ab".match(/(a)b/)!]],
  ["an array with a symbol", Schema.Array(Schema.Int), [Object.assign([1], { [Symbol("extra")]: 1 })]],
  ["an array with extra properties", Schema.Array(Schema.String), ["ab".match(/(a)b/)!]]
])("%s", ([, schema, keys]) =>
  Effect.gen(function*() {
    class Keys extends Replicated.Service<Keys>()("test/Keys", {
      state: SortedMap.schema(schema, Schema.Boolean),
      commands: { Use: Replicated.command({ payload: { at: Schema.Int } }) },
      queries: { Show: Replicated.query({ success: Schema.String }) }
    }) {}
    const layer = Keys.toLayer(SortedMap.empty(), {
      Use: (_, { at }) => [SortedMap.make([keys[at]!, true]), undefined],
      Show: (map) => inspect([...map])
    })
    const cluster = yield* TypedCluster.make({}, ["n1"])
    const node = yield* Effect.tap(cluster.start("n1", layer), Effect.sleep("2 seconds"))
    for (const at of keys.keys()) yield* Context.get(node, Keys).Use({ at })
    const live = yield* Context.get(node, Keys).Show()
    yield* Context.get(node, Raft.Raft).snapshot
    assert.strictEqual(yield* Context.get(yield* cluster.start("n1", layer), Keys).Show(), live)
  }).pipe(Effect.provide(virtualTime), Effect.scoped))

it.effect.each<KeySchema>([Schema.Tuple([Schema.Int]), Schema.Array(Schema.Int)])(
  "setting an entry again does not fail because of its invalid key (%#)",
  (schema) =>
    Effect.gen(function*() {
      class Keys extends Replicated.Service<Keys>()("test/Keys", {
        state: SortedMap.schema(schema, Schema.Boolean),
        commands: { Rebuild: Replicated.command({ success: Schema.String }) },
        queries: {}
      }) {}
      const invalid = () => SortedMap.make<SortedMap.Key, boolean>([[1.5], true])
      const cluster = yield* TypedCluster.make({}, ["n1"])
      const node = yield* cluster.start("n1", Keys.toLayer(invalid(), { Rebuild: () => [invalid(), "done"] }))
      assert.strictEqual(yield* Effect.delay(Context.get(node, Keys).Rebuild({}), "2 seconds"), "done")
    }).pipe(Effect.provideService(Replicated.RejectInvalidStates, true), Effect.provide(virtualTime), Effect.scoped)
)
