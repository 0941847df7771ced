/** The rule for states once the cluster has enabled it. `test/states` has the property test. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, describe, it } from "@effect/vitest"
import { Duration, Effect, HashMap, HashSet, Option, Result, Schema, SchemaTransformation, Stream } from "effect"
import * as Replicated from "effect-raft/Replicated"
import { DerivedCache } from "effect-raft/shared/DerivedCache"
import * as Text from "effect-raft/shared/Text"
import { CommandFailed, CommandUnsupported, type StateMachine } from "effect-raft/StateMachine"
import { inspect } from "node:util"
import * as OldLevels from "../../../../../../test/fixtures/OldLevels.ts"

type Codec = Schema.Codec<unknown, unknown>
type Machine = StateMachine["Service"]

/** Without the seal, a value that fails a check is stored too. */
const unsealed = ({ abilities = [] }: Machine) => abilities.filter((name) => !name.includes("sealed"))
const agree = (machine: Machine) => machine.agree?.(unsealed(machine)) ?? Effect.void
const get = (machine: Machine, tag = "Get") => machine.read({ tag, payload: {} }, 1)
const hashOf = ({ keep }: Machine) => [keep?.()?.form, ...keep?.()?.bytes() ?? []].join()
const apply = (machine: Machine, text: string) =>
  Effect.map(machine.apply([{ position: { term: 1, index: 1 }, payload: Text.encode(text) }]), ([reply]) => reply)
const put = (machine: Machine) => apply(machine, "[\"Put\",{}]")

/** Shows key order, types and negative zero. */
const show = (value: unknown) => inspect(value, { depth: 10 })

const serviceOf = (state: Codec, id = "test/Any") =>
  Replicated.Service()(id, {
    state,
    commands: { Put: Replicated.command({}) },
    queries: { Get: Replicated.query({ success: Schema.Unknown }) }
  })

const layerOf = (
  state: Codec,
  initial: unknown,
  next: unknown,
  options?: Replicated.LayerOptions<unknown>,
  id?: string
) => serviceOf(state, id).toLayer(initial, { Put: () => [next, undefined], Get: (all) => all }, options)

const Seat = Schema.Struct({ row: Schema.Int })
const Paid = Schema.Struct({ row: Schema.Int, cents: Schema.Int })
const ShortKeys = Schema.Record(Schema.String.check(Schema.isMaxLength(3)), Schema.Int)
const Decimal = Schema.String.pipe(
  Schema.decodeTo(Schema.Number, SchemaTransformation.transform({ decode: Number, encode: String }))
)
const booking = { note: "aisle", row: 1 }

const normalized: ReadonlyArray<readonly [string, Codec, given: unknown, kept: unknown]> = [
  ["an undeclared field in an Option", Schema.Option(Seat), Option.some(booking), Option.some({ row: 1 })],
  ["an undeclared field in a key", Schema.HashSet(Seat), HashSet.make(booking), HashSet.make({ row: 1 })],
  ["the second member of a union", Schema.Union([Seat, Paid]), { ...booking, cents: 5 }, { row: 1, cents: 5 }],
  [
    "the order of fields",
    Schema.Struct({ all: Schema.Array(Schema.Int), count: Schema.Int }),
    { count: 1, all: [] },
    { all: [], count: 1 }
  ],
  ["a Buffer", Schema.Uint8Array, Buffer.of(1), Uint8Array.of(1)],
  ["nanoseconds as milliseconds", Schema.DurationFromMillis, Duration.nanos(1_000_000n), Duration.millis(1)],
  ["-0 as a number", Schema.Array(Schema.Number), [0, -0], [0, -0]],
  ["-0 as a string", Schema.Array(Decimal), [0, -0], [0, 0]],
  ["a record key that fails its check", ShortKeys, { bartholomew: 1 }, { bartholomew: 1 }],
  [
    "such a key in an opaque value",
    Schema.Result(ShortKeys, Schema.String),
    Result.succeed({ bartholomew: 1 }),
    Result.succeed({ bartholomew: 1 })
  ],
  [
    "a field that its encoding omits",
    Schema.Struct({ all: Schema.OptionFromOptionalKey(Schema.Array(Seat)) }),
    { all: Option.none() },
    { all: Option.none() }
  ]
]

describe.each(normalized)("%s is kept as a snapshot restores it", (_, schema, given, kept) => {
  const state = Schema.Struct({ value: Schema.optionalKey(schema) })
  const [value, expected] = [{ value: given }, show({ value: kept })]

  it.effect("after a command", () =>
    Effect.gen(function*() {
      const { machine } = layerOf(state, {}, value)
      const [live, restored] = [yield* machine, yield* machine]
      yield* agree(live)
      assert.isUndefined(yield* put(live))
      yield* Effect.andThen(restored.restore(yield* live.snapshot), agree(restored))
      assert.deepStrictEqual([show(yield* get(live)), show(yield* get(restored))], [expected, expected])
      assert.strictEqual(hashOf(live), hashOf(restored))
    }))

  it.effect("after onDue", () =>
    Effect.gen(function*() {
      const machine = yield* layerOf(state, {}, {}, { due: () => 0, onDue: () => value }).machine
      yield* agree(machine)
      machine.wake?.(1, unsealed(machine))
      assert.strictEqual(show(yield* get(machine)), expected)
    }))

  it.effect("after a migration", () =>
    Effect.gen(function*() {
      const earlier = [Replicated.migrateFrom(Schema.Int, () => value)]
      const machine = yield* layerOf(state, {}, {}, { migrations: earlier }).machine
      yield* machine.restore(Stream.succeed(Text.encode("1")))
      assert.strictEqual(show(yield* get(machine)), expected)
    }))
})

it.effect("initial states are normalized, and an untouched service stays out of the snapshot", () =>
  Effect.gen(function*() {
    const { machine } = Replicated.describe([layerOf(Seat, booking, {}), layerOf(Seat, booking, {}, {}, "test/Other")])
    const [live, restored] = [yield* machine, yield* machine]
    yield* agree(live)
    assert.strictEqual((yield* Stream.runCollect(yield* live.snapshot)).map(Text.decode).join(""), "{\"row\":1}")
    yield* Effect.andThen(restored.restore(yield* live.snapshot), agree(restored))
    for (const each of [live, restored]) {
      assert.deepStrictEqual([yield* get(each), yield* get(each, "test/Other/Get")], [{ row: 1 }, { row: 1 }])
    }
  }))

it.effect.each<readonly [string, Codec, unknown, RegExp]>([
  ["two keys that are restored as one", Schema.HashSet(Seat), HashSet.make(booking, { row: 1 }), /value: has two keys/],
  ["an undefined element", Schema.Array(Seat), [undefined], /value: is not a struct/],
  ["a Map as a record", Schema.Record(Schema.String, Schema.Int), new Map([["a", 1]]), /value: is not a record/]
])("a command fails if its state has %s", ([, schema, value, message]) =>
  Effect.gen(function*() {
    const machine = yield* layerOf(Schema.Struct({ value: Schema.optionalKey(schema) }), {}, { value }).machine
    yield* agree(machine)
    const reply = yield* put(machine)
    assert.match(reply instanceof CommandFailed ? String(reply.defect) : "kept", message)
    assert.deepStrictEqual(yield* get(machine), {})
  }))

it.effect("data derived from a collection stays cached for its normalized copy", () =>
  Effect.gen(function*() {
    const [cache, seats] = [new DerivedCache<string>(), HashMap.make(["a", booking])]
    const machine = yield* layerOf(Schema.HashMap(Schema.String, Seat), HashMap.empty(), seats).machine
    yield* agree(machine)
    cache.set(seats, "index")
    yield* put(machine)
    assert.strictEqual(cache.get(Object(yield* get(machine))), "index")
  }))

describe("the state hash", () => {
  it.effect("does not depend on the order of the services or on retired services", () =>
    Effect.gen(function*() {
      const [a, b, c] = [
        layerOf(Schema.Int, 1, 1),
        layerOf(Seat, booking, {}, {}, "b"),
        layerOf(Schema.Int, 3, 3, {}, "c")
      ]
      const hash = (...layers: ReadonlyArray<Replicated.NodeLayer<never>>) =>
        Effect.map(Effect.tap(Replicated.describe(layers).machine, agree), hashOf)
      assert.strictEqual(yield* hash(a, b, c), yield* hash(a, c, b))
      assert.strictEqual(yield* hash(a), yield* hash(a, Replicated.retired("b")))
    }))

  it.effect("changes when a mutation adds a field that a snapshot would drop", () =>
    Effect.gen(function*() {
      const machine = yield* Effect.tap(layerOf(Schema.Array(Seat), [{ row: 1 }], []).machine, agree)
      const before = hashOf(machine)
      Object(yield* get(machine))[0].note = "aisle"
      assert.notStrictEqual(hashOf(machine), before)
    }))
})

describe("a payload", () => {
  class Reset extends Replicated.Service<Reset>()("test/Reset", {
    state: Schema.Int,
    commands: {
      Reset: Replicated.command({}),
      Tag: Replicated.command({ payload: { tags: ShortKeys } })
    },
    queries: {}
  }) {}
  const done = () => [0, undefined] as const
  const { machine } = Reset.toLayer(1, { Reset: done, Tag: done })

  it.effect(
    "that is empty is unsupported with a field, except in entries from before the capability",
    () =>
      Effect.gen(function*() {
        const [node, text] = [yield* machine, "[\"Reset\",{\"to\":1}]"]
        assert.isUndefined(yield* apply(node, text))
        yield* agree(node)
        assert.instanceOf(yield* apply(node, text), CommandUnsupported)
      })
  )

  it("that is empty is logged without the fields that a caller passes", () => {
    assert.strictEqual(Text.decode(Reset.encodeCommand("Reset", booking)), "[\"Reset\",{}]")
  })

  it("is rejected if a record key fails its check", () => {
    assert.throws(() => Reset.encodeCommand("Tag", { tags: { bartholomew: 1 } }), /bartholomew/)
  })
})

describe("below feature level 5, a caller that mutates a result", () => {
  const Offer = Schema.Struct({ ends: Schema.Date, tags: Schema.mutable(Schema.Array(Schema.String)) })
  const All = Schema.HashMap(Schema.String, Schema.Date)
  class Offers extends Replicated.Service<Offers>()("test/Offers", {
    state: Schema.Struct({ offer: Offer, all: All }),
    commands: { Touch: Replicated.command({ success: Offer }) },
    queries: { Get: Replicated.query({ success: Offer }), All: Replicated.query({ success: All }) }
  }) {}
  const offer = () => ({ ends: new Date(0), tags: [] })
  const unsealed = Offers.toLayer(
    { offer: offer(), all: HashMap.make(["a", new Date(0)]) },
    { Touch: (state) => [state, state.offer], Get: (state) => state.offer, All: (state) => state.all }
  )
  const layer = OldLevels.nodesAt(4, unsealed)

  it("does not change the state through a reply, a query, a watch or a change", () =>
    Effect.runPromise(TestCluster.scenario(layer, (cluster) =>
      cluster.leader.run(Effect.gen(function*() {
        const offers = yield* Offers
        const results = [
          yield* offers.Touch(),
          yield* offers.Get(),
          ...yield* Stream.runCollect(Stream.take(Replicated.watch(Offers, "Get"), 1)),
          ...(yield* Stream.runCollect(Stream.take(Replicated.changes(Offers), 1)))
            .flatMap((change) => change._tag === "Applied" ? [change.reply] : [])
        ]
        assert.lengthOf(results, 4)
        for (const { ends, tags } of results) tags.push(`${ends.setTime(1)}`)
        assert.deepStrictEqual(yield* offers.Get(), offer())
      })))))

  it("fails a TestCluster scenario if the result is a shared collection", async () => {
    const exit = await Effect.runPromiseExit(TestCluster.scenario(layer, (cluster) =>
      Effect.gen(function*() {
        const touch = cluster.leader.run(Offers.use(({ Touch }) => Touch()))
        yield* Effect.andThen(touch, Effect.sleep("5 seconds"))
        for (const [, date] of yield* cluster.node("n3").run(Offers.use(({ All }) => All()))) date.setTime(1)
        yield* touch
      })))
    assert.match(String(exit), /Failure.*state/s)
  })
})
