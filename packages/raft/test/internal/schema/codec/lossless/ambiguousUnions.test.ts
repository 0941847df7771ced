/** Tests that a union never silently selects a member that changes a payload or state. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Layer, Logger, Result, Schema, SchemaGetter } from "effect"
import { Locks, Raft, Replicated } from "effect-raft"
import { inspect } from "node:util"
import { SeededRandom } from "../../../../../../../test/fixtures/SeededRandom.ts"
import { shapeOf } from "../../../../../src/internal/schema/ast/shape.ts"
import { hasAmbiguousUnion } from "../../../../../src/internal/schema/codec/lossless/ambiguousUnions.ts"
import * as PayloadEncoder from "../../../../../src/internal/schema/codec/payloads/payloadEncoder.ts"
import * as Codecs from "../../../../../src/internal/service/format/codecs.ts"
import * as StateMigrations from "../../../../../src/internal/service/format/stateMigrations.ts"
import { findingsFor } from "../../../../../src/internal/state/normalize/ruleCapabilities.ts"
import { wrappers } from "../../../../fixtures/OverlappingUnions.ts"

type Codec = Schema.Codec<unknown, unknown>

const [Narrow, Wide] = [Schema.Struct({ a: Schema.Int }), Schema.Struct({ a: Schema.Int, b: Schema.Int })]
/** The capabilities that 0.5.0 requests for every schema. */
const always = ["effect-raft/normalized-states", "effect-raft/exact-fields"]

const codecsOf = (schema: Codec) =>
  Codecs.make({ state: schema, commands: { Put: { payload: Schema.Struct({ value: schema }) } } })

const restore = (codecs: Codecs.Codecs, state: unknown): unknown => {
  const { encode, read } = StateMigrations.make({ id: "test", codecs }, [])
  const steps = StateMigrations.roundTrip(encode(state), read)
  for (let step = steps.next();; step = steps.next()) if (step.done === true) return step.value
}

describe("a union of wrapped structs that overlap", () => {
  /** Every wrapper occurs inside the union and around it, in both orders of the members. */
  const cases = wrappers.flatMap((inside, index) =>
    [true, false].map((isNarrowFirst) => {
      const around = wrappers[(index + (isNarrowFirst ? 1 : 5)) % wrappers.length] ?? inside
      const members = (isNarrowFirst ? [Narrow, Wide] : [Wide, Narrow]).map((member) => inside.schema(member))
      const wrap = (value: unknown) => around.value(inside.value(value))
      return { index, isNarrowFirst, schema: around.schema(Schema.Union(members)), wrap }
    })
  )

  const holds = (deliveryOf: (codecs: Codecs.Codecs) => (value: unknown) => unknown) => {
    for (const { index, isNarrowFirst, schema, wrap } of cases) {
      const deliver = deliveryOf(codecsOf(schema))
      for (const declared of [{ a: 1 }, { a: 1, b: 2 }, { a: 1, b: 2.5 }]) {
        for (const sent of [declared, { ...declared, other: 3 }]) {
          const label = `wrapper ${index}, ${isNarrowFirst}, ${JSON.stringify(sent)}`
          const outcome = Result.try(() => deliver(wrap(sent)))
          const mayFail = declared.b === 2.5 || (isNarrowFirst && "b" in declared)
          // A state cannot have an undeclared field in a union that is nested in an opaque value.
          const isInexact = (error: unknown) => /has an undeclared or invalid field/.test(String(error))
          if (Result.isSuccess(outcome)) assert.deepStrictEqual(outcome.success, wrap(declared), label)
          else assert.isTrue(mayFail || ("other" in sent && isInexact(outcome.failure)), `${label}: ${outcome.failure}`)
        }
      }
    }
  }

  it("delivers every declared field of a payload, or rejects it before the log", () =>
    holds(({ decodeCommand, encodeCommand }) => (value) => {
      const text = encodeCommand("Put", { value })
      const decoded = Result.try(() => Object(decodeCommand(text, true)[1]).value)
      return Result.getOrElse(decoded, () => "undecodable")
    }))

  it("keeps every declared field of a state, also in a snapshot, or fails the command", () =>
    holds((codecs) => (value) => {
      const kept = codecs.rules.normalized(undefined, value, { invalid: undefined })
      return Result.getOrElse(Result.try(() => restore(codecs, kept)), () => "not restored")
    }))

  const Lists = Schema.Union([Schema.Array(Narrow), Schema.Array(Wide)])

  it("does not lose the fields of a remote client's payload", () => {
    const json = PayloadEncoder.make(Schema.Struct({ value: Lists })).encode({ value: [{ a: 1, b: 2 }] })
    assert.throws(() => codecsOf(Lists).acceptPayload("Put", json), /would lose fields/)
    assert.deepStrictEqual(PayloadEncoder.make(Lists).encode([{ a: 1, b: 2, other: 3 }]), [{ a: 1, b: 2 }])
  })

  it("replays older entries as before", () => {
    const { decodeCommand, rules } = codecsOf(Lists)
    const [sent, kept] = [[{ a: 1, b: 2 }], [{ a: 1 }]]
    assert.deepStrictEqual(rules.normalized(undefined, sent, findingsFor(always)), kept)
    assert.deepStrictEqual(decodeCommand(JSON.stringify(["Put", { value: sent }]), true), ["Put", { value: kept }])
  })

  class Rows extends Replicated.Service<Rows>()("test/Rows", {
    state: Lists,
    commands: { Widen: Replicated.command({}) },
    queries: {}
  }) {
    static readonly layer = Rows.toLayer([], { Widen: () => [[{ a: 1, b: 2 }], undefined] })
  }

  it.effect.each(["alone", "second"] as const)("fails the command in a cluster: %s", (position) => {
    const layer = (options: Raft.Options): ReturnType<Replicated.NodeLayer<Rows>> =>
      Layer.provide(
        position === "alone" ? Rows.layer(options) : Replicated.node([Locks.layer, Rows.layer], options),
        Logger.layer([])
      )
    return TestCluster.scenario(layer, (cluster) =>
      Effect.gen(function*() {
        yield* Effect.sleep("5 seconds")
        yield* cluster.node("n3").run(Raft.Raft.use((raft) => raft.snapshot))
        yield* cluster.node("n3").stop
        yield* cluster.start("n3")
        yield* Effect.sleep("3 seconds")
        for (const id of ["n1", "n3"]) {
          const exit = yield* Effect.exit(cluster.node(id).run(Rows.use(({ Widen }) => Widen())))
          assert.match(Exit.isFailure(exit) ? String(exit.cause) : "applied", /would lose the field 0\.b/)
        }
      }))
  })

  it("is not ambiguous if its members are distinguishable or have no fields", () => {
    const tagged = Schema.Union([Schema.TaggedStruct("A", Narrow.fields), Schema.TaggedStruct("B", Wide.fields)])
    const lists = Schema.Union([Schema.Array(Schema.Int), Schema.Array(Schema.String), Narrow])
    for (const schema of [Schema.NullOr(tagged), lists]) assert.isFalse(hasAmbiguousUnion(schema.ast))
  })
})

describe("a union whose tags are not in the JSON", () => {
  const memberOf = (tag: string, { fields }: typeof Narrow) =>
    Schema.Struct({ _tag: Schema.tagDefaultOmit(tag), ...fields })
  const Same = Schema.Array(Schema.Union([memberOf("A", Narrow), memberOf("B", Narrow)]))
  const Subset = Schema.Array(Schema.Union([memberOf("A", Narrow), memberOf("B", Wide)]))
  const Distinct = Schema.Array(Schema.Union([memberOf("B", Wide), memberOf("A", Narrow)]))
  const [a, b, wide] = [[{ _tag: "A", a: 1 }], [{ _tag: "B", a: 1 }], [{ _tag: "B", a: 1, b: 2 }]]

  it.each(
    [[Same, a, true], [Same, b, false], [Subset, wide, false], [Distinct, wide, true], [Distinct, a, true]] as const
  )(
    "keeps the member of a payload and of a state, or rejects it: case %#",
    (schema, value, isKept) => {
      const codecs = codecsOf(schema)
      const outcomes = [
        () => Object(codecs.decodeCommand(codecs.encodeCommand("Put", { value }), true)[1]).value,
        () => restore(codecs, codecs.rules.normalized(undefined, value, { invalid: undefined }))
      ].map((deliver) => Result.getOrElse(Result.try(deliver), () => "rejected"))
      assert.deepStrictEqual(outcomes, isKept ? [value, value] : ["rejected", "rejected"])
    }
  )

  it("is rejected without encoded-tags if exact-types checks the union for its Void member", () => {
    const members = ["A", "B"].map((tag) => Schema.Struct({ _tag: Schema.tagDefaultOmit(tag), ...Narrow.fields }))
    const { rules } = codecsOf(Schema.Array(Schema.Union([...members, Schema.Void])))
    assert.throws(() => rules.normalized(undefined, b, findingsFor([...always, "effect-raft/exact-types"])), /_tag/)
  })

  it("stores the restored member until encoded-tags is enabled", () => {
    const kept = codecsOf(Same).rules.normalized(undefined, b, findingsFor([...always, "effect-raft/union-fields"]))
    assert.deepStrictEqual(kept, [{ _tag: "A", a: 1 }])
  })

  it.effect("fails the command in a cluster", () => {
    const definition = { state: Same, commands: { Put: Replicated.command({}) }, queries: {} }
    class Rows extends Replicated.Service<Rows>()("test/Rows", definition) {}
    const rows = Rows.toLayer([], { Put: () => [[{ _tag: "B", a: 1 }], undefined] })
    const layer = (options: Raft.Options) =>
      Layer.provide(Replicated.node([Locks.layer, rows], options), Logger.layer([]))
    return TestCluster.scenario(layer, (cluster) =>
      Effect.gen(function*() {
        yield* Effect.sleep("5 seconds")
        const exit = yield* Effect.exit(cluster.leader.run(Rows.use(({ Put }) => Put())))
        assert.match(Exit.isFailure(exit) ? String(exit.cause) : "applied", /cannot be stored in a snapshot/)
      }))
  })

  it.effect("replaces the initial state of an added service with what its snapshot restores", () => {
    class Added extends Replicated.Service<Added>()("test/Added", {
      state: Schema.Struct({ rows: Same, count: Schema.Int }),
      commands: { Count: Replicated.command({}) },
      queries: { Tag: Replicated.query({ success: Schema.String }) }
    }) {}
    const added = Added.toLayer(
      { rows: [{ _tag: "B", a: 1 }], count: 0 },
      {
        Count: (state) => [{ ...state, count: state.count + 1 }, undefined],
        Tag: ({ rows }) => rows.map(({ _tag }) => _tag).join()
      }
    )
    let isAdded = false
    const absent = Layer.mock(Added, {})
    const layer = (options: Raft.Options) =>
      Layer.provide(
        isAdded ? Replicated.node([Locks.layer, added], options) : Layer.merge(Locks.layer(options), absent),
        Logger.layer([])
      )
    return TestCluster.scenario(layer, (cluster) =>
      Effect.gen(function*() {
        const restart = (id: string) =>
          Effect.all([cluster.node(id).stop, cluster.start(id), Effect.sleep("5 seconds")])
        const ids = ["n1", "n2", "n3"]
        yield* Effect.sleep("5 seconds")
        isAdded = true
        yield* Effect.forEach(ids, restart)
        yield* cluster.node("n2").run(Added.use(({ Count }) => Count()))
        yield* cluster.node("n2").run(Raft.Raft.use((raft) => raft.snapshot))
        yield* restart("n2")
        const tags = yield* Effect.forEach(ids, (id) => cluster.node(id).run(Added.use(({ Tag }) => Tag())))
        assert.deepStrictEqual(tags, ["A", "A", "A"])
      }))
  })

  const withTag = (_tag: Codec, value: Codec) =>
    Schema.Union([Schema.TaggedStruct("Off", {}), Schema.Struct({ _tag, value })])

  it("is normalized by parts if the JSON still identifies each member", () => {
    for (const tag of [Schema.tagDefaultOmit("On"), Schema.Literal("on").transform("On")]) {
      assert.isFalse(Object(shapeOf(withTag(tag, Schema.Array(Schema.NullOr(Schema.Int))).ast)).hasEncodedTag)
    }
    assert.isTrue(Object(shapeOf(withTag(Schema.Literal("Off").transform("On"), Schema.Int).ast)).hasEncodedTag)
  })

  it("rejects an invalid member whose snapshot would select another member of a nested union", () => {
    const limit = Schema.Union([Schema.FiniteFromString, Schema.Literal("auto")])
    const { rules } = codecsOf(withTag(Schema.tagDefaultOmit("On"), Schema.Tuple([Schema.Int, limit])))
    assert.throws(() => rules.normalized(undefined, { _tag: "On", value: [1.5, "auto"] }, { invalid: undefined }))
  })
})

describe("a payload with a union that has no discriminant", () => {
  const Who = Schema.Union([Schema.Struct({ id: Schema.Int }), Schema.Struct({ name: Schema.String })])

  it("is accepted if another field encodes differently each time", () => {
    let nonce = 0
    const secret = Schema.String.pipe(Schema.decodeTo(Schema.String, {
      decode: SchemaGetter.transform((text: string) => text.slice(text.indexOf(":") + 1)),
      encode: SchemaGetter.transform((text: string) => `${nonce++}:${text}`)
    }))
    const { decodeCommand, encodeCommand } = codecsOf(Schema.Struct({ who: Who, secret }))
    const payload = { value: { who: { id: 1 }, secret: "s" } }
    assert.deepStrictEqual(decodeCommand(encodeCommand("Put", payload)), ["Put", payload])
  })

  it("is rejected if an earlier member inside a JSON string replaces a field with a default", () => {
    const Upgraded = Narrow.pipe(Schema.decodeTo(Wide, {
      decode: SchemaGetter.transform(({ a }: typeof Narrow.Type) => ({ a, b: 0 })),
      encode: SchemaGetter.forbidden(() => "read only")
    }))
    const { acceptPayload } = codecsOf(Schema.fromJsonString(Schema.Union([Upgraded, Wide])))
    assert.throws(() => acceptPayload("Put", { value: `{"a":1,"b":7}` }), /would lose fields/)
  })
})

describe("a state that fails a check", () => {
  class Small extends Schema.Class<Small>("Small")({ n: Schema.Int.check(Schema.isLessThan(10)) }) {}
  class Big extends Schema.Class<Big>("Big")({ n: Schema.Int }) {}
  const unions: ReadonlyArray<readonly [Codec, unknown]> = [
    [Schema.Union([Schema.FiniteFromString, Schema.Literal("auto")]), "auto"],
    [Schema.Union([Schema.Trim.check(Schema.isMaxLength(3)), Schema.String]), " long string "],
    [Schema.Union([Small, Big]), new Big({ n: 50 })]
  ]

  it("is restored with the union members that it had, or fails the command", () => {
    const random = new SeededRandom(3)
    let kept = 0
    for (const [index, around] of wrappers.entries()) {
      for (const [union, member] of unions) {
        const inside = random.pick(wrappers)
        const row = Schema.Struct({ count: Schema.Int, union: inside.schema(union) })
        const codecs = codecsOf(Schema.Struct({ row: around.schema(row) }))
        const state = { row: around.value({ count: 1.5, union: inside.value(member) }) }
        const outcome = Result.try(() => codecs.rules.normalized(undefined, state, { invalid: undefined }))
        if (Result.isFailure(outcome)) continue
        kept++
        const restored = restore(codecs, outcome.success)
        assert.strictEqual(inspect(restored, { depth: null }), inspect(state, { depth: null }), `${index}`)
      }
    }
    assert.isAtLeast(kept, 30)
  })

  it("is restored inside a class, and rejected with an unknown field", () => {
    const fields = { count: Schema.Int, union: Schema.Union([Small, Big]), note: Schema.optional(Schema.String) }
    class Row extends Schema.Class<Row>("Row")(fields) {}
    const row = new Row({ count: 1.5, union: new Big({ n: 50 }), note: undefined }, { disableChecks: true })
    const state = Object.assign(row, { union: new Big({ n: 50 }) })
    assert.strictEqual(inspect(restore(codecsOf(Row), state)), inspect(state))
    const plan = codecsOf(Row).planFor("checked")
    assert.throws(() => plan._tag === "Whole" && plan.codec.decode({ count: 1.5, union: { n: 50 }, other: 1 }))
  })
})
