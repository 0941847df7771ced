/** Tests that a node never drops fields of a command or snapshot that are unknown to its version. */
import { assert, describe, it } from "@effect/vitest"
import {
  Cause,
  Chunk,
  Effect,
  Exit,
  HashMap,
  HashSet,
  Option,
  Result,
  Schema,
  SchemaTransformation,
  Stream
} from "effect"
import * as Replicated from "effect-raft/Replicated"
import * as SortedMap from "effect-raft/SortedMap"
import { decoder } from "../../../../../src/internal/schema/codec/parsers/strictDecoder.ts"
import * as Codecs from "../../../../../src/internal/service/format/codecs.ts"

type Codec = Schema.Codec<unknown, unknown>

const one = Schema.Struct({ a: Schema.Int })
const two = Schema.Struct({ a: Schema.Int, b: Schema.optionalKey(Schema.Boolean) })
const other = Schema.Struct({ z: Schema.Int })
class One extends Schema.Class<One>("C")(one.fields) {}
class Two extends Schema.Class<Two>("C")(two.fields) {}
class Small extends One.extend<Small>("S")({ c: Schema.Int }) {}
class Large extends Two.extend<Large>("S")({ c: Schema.Int }) {}

/** A tree with the fields of a struct at each level. */
const treeOf = (fields: Record<string, Codec>): Codec => {
  const tree: Codec = Schema.Struct({ ...fields, below: Schema.Array(Schema.suspend((): Codec => tree)) })
  return tree
}

/** A recursive union, like an expression tree. */
const sumOf = (fields: Record<string, Codec>): Codec => {
  const sum: Codec = Schema.Union([
    Schema.Struct({ _tag: Schema.Literal("Leaf"), ...fields } as Record<string, Codec>),
    Schema.TaggedStruct("Sum", { left: Schema.suspend((): Codec => sum) })
  ])
  return sum
}

const lines = (item: Codec) =>
  Schema.String.pipe(Schema.decodeTo(
    Schema.Array(item),
    SchemaTransformation.transform<ReadonlyArray<unknown>, string>({
      decode: (text) => text.split("\n").map((line) => JSON.parse(line)),
      encode: (items) => items.map((item) => JSON.stringify(item)).join("\n")
    })
  ))

const plain = { a: 1 }
const full = { a: 1, b: true }

/** A schema wrapper, a value that both versions accept, and a value that only the newer version accepts. */
const kinds: Record<string, readonly [wrap: (item: Codec) => Codec, common: unknown, next: unknown]> = {
  "a struct": [(item) => item, plain, full],
  "a nested struct": [(item) => Schema.Struct({ x: item }), { x: plain }, { x: full }],
  "an optional field": [(item) => Schema.Struct({ x: Schema.optional(item) }), { x: plain }, { x: full }],
  "an Option": [Schema.Option, Option.some(plain), Option.some(full)],
  "a Result": [(item) => Schema.Result(item, Schema.String), Result.succeed(plain), Result.succeed(full)],
  NullOr: [Schema.NullOr, plain, full],
  "a union": [(item) => Schema.Union([item, other]), plain, full],
  "a union of strings and structs": [(item) => Schema.Union([Schema.String, item]), plain, full],
  "a tagged union": [
    (item) => Schema.Union([Schema.TaggedStruct("A", { item }), Schema.TaggedStruct("B", { other })]),
    { _tag: "A", item: plain },
    { _tag: "A", item: full }
  ],
  "an array": [Schema.Array, [plain], [plain, full]],
  "a non-empty array": [Schema.NonEmptyArray, [plain], [plain, full]],
  "a tuple": [(item) => Schema.Tuple([Schema.Int, item]), [1, plain], [1, full]],
  "a tuple with a rest element": [
    (item) => Schema.TupleWithRest(Schema.Tuple([Schema.Int]), [item, Schema.Int]),
    [1, plain, 2],
    [1, plain, full, 2]
  ],
  "a record": [(item) => Schema.Record(Schema.String, item), { x: plain }, { x: full }],
  "a struct with a record": [
    (item) =>
      Schema.StructWithRest(Schema.Struct({ own: Schema.Null }), [
        Schema.Record(Schema.String, Schema.Union([item, Schema.Null]))
      ]),
    { own: null, x: plain },
    { own: null, x: full }
  ],
  "a HashMap": [(item) => Schema.HashMap(Schema.String, item), HashMap.make(["x", plain]), HashMap.make(["x", full])],
  "a HashMap key": [(item) => Schema.HashMap(item, Schema.Int), HashMap.make([plain, 1]), HashMap.make([full, 1])],
  "a HashSet": [Schema.HashSet, HashSet.make(plain), HashSet.make(full)],
  "a Map": [(item) => Schema.ReadonlyMap(Schema.String, item), new Map([["x", plain]]), new Map([["x", full]])],
  "a Set": [Schema.ReadonlySet, new Set([plain]), new Set([full])],
  "a Chunk": [Schema.Chunk, Chunk.of(plain), Chunk.of(full)],
  "a SortedMap": [
    (item) => SortedMap.schema(Schema.String, item),
    SortedMap.make(["x", plain]),
    SortedMap.make(["x", full])
  ],
  suspend: [(item) => Schema.suspend(() => item), plain, full],
  "a JSON string": [Schema.fromJsonString, plain, full],
  "a JSON string in a map": [
    (item) => Schema.HashMap(Schema.String, Schema.fromJsonString(item)),
    HashMap.make(["x", plain]),
    HashMap.make(["x", full])
  ],
  "a custom transformation": [lines, [plain], [plain, full]]
}

const rows: ReadonlyArray<readonly [string, Codec, Codec, unknown, unknown]> = [
  ...Object.entries(kinds).map(([kind, [wrap, common, next]]) => [kind, wrap(one), wrap(two), common, next] as const),
  ["a class", One, Two, new Two(plain), new Two(full)],
  ["a class in an array", Schema.Array(One), Schema.Array(Two), [new Two(plain)], [new Two(full)]],
  ["a class that extends another", Small, Large, new Large({ ...plain, c: 1 }), new Large({ ...full, c: 1 })],
  ["a renamed JSON key", one, two.pipe(Schema.encodeKeys({ b: "isB" })), plain, full],
  [
    "a recursive schema",
    treeOf(one.fields),
    treeOf(two.fields),
    { a: 1, below: [{ a: 1, below: [] }] },
    { a: 1, below: [{ ...full, below: [] }] }
  ],
  [
    "a recursive union",
    sumOf(one.fields),
    sumOf(two.fields),
    { _tag: "Sum", left: { _tag: "Leaf", ...plain } },
    { _tag: "Sum", left: { _tag: "Leaf", ...full } }
  ],
  [
    "a record with a key pattern",
    Schema.Record(Schema.TemplateLiteral(["a", Schema.String]), Schema.Int),
    Schema.Record(Schema.TemplateLiteral([Schema.Literals(["a", "b"]), Schema.String]), Schema.Int),
    { a1: 1 },
    { a1: 1, b1: 1 }
  ]
]

const unknownField = /has a field unknown to this version/

/** The state machine of a version whose state and command use this schema. */
const version = (value: Codec) => {
  class Box extends Replicated.Service<Box>()("test/Box", {
    state: Schema.Struct({ values: Schema.Array(value) }),
    commands: { Put: Replicated.command({ payload: { value } }) },
    queries: {}
  }) {}
  const layer = Box.toLayer(
    { values: [] },
    { Put: ({ values }, { value }) => [{ values: [...values, value] }, undefined] }
  )
  const put = (value: unknown) => ({ position: { term: 1, index: 1 }, payload: Box.encodeCommand("Put", { value }) })
  return { layer, put }
}

describe("a field of a newer version", () => {
  it.effect.each(rows)(
    "blocks an older node, both in the log and in a snapshot: %s",
    ([, before, after, common, next]) =>
      Effect.gen(function*() {
        const [first, second] = [version(before), version(after)]
        const [old, fresh] = [yield* first.layer.machine, yield* second.layer.machine]
        const transferSnapshot = Effect.gen(function*() {
          const chunks = yield* Stream.runCollect(yield* fresh.snapshot)
          return yield* Effect.exit(old.restore(Stream.fromIterable(chunks)))
        })

        assert.deepStrictEqual(yield* old.apply([second.put(common)]), [undefined])
        assert.deepStrictEqual(yield* fresh.apply([second.put(common)]), [undefined])
        assert.isTrue(Exit.isSuccess(yield* transferSnapshot))
        const [reply] = yield* old.apply([second.put(next)])
        assert.match(Object(reply).detail, unknownField)
        assert.deepStrictEqual(yield* fresh.apply([second.put(next)]), [undefined])
        const restored = yield* transferSnapshot
        assert.match(Exit.isFailure(restored) ? Object(Cause.squash(restored.cause)).detail : "", unknownField)
      })
  )
})

describe("a payload from a remote client", () => {
  const payload = { Flat: two, Many: Schema.Array(one), Open: Schema.Record(Schema.String, Schema.Int) }
  const { acceptPayload } = Codecs.make({
    state: Schema.Int,
    commands: Object.fromEntries(Object.entries(payload).map(([tag, payload]) => [tag, { payload }]))
  })

  it("keeps all of its fields or is rejected", () => {
    assert.deepStrictEqual(acceptPayload("Flat", full), full)
    assert.deepStrictEqual(acceptPayload("Open", { any: 1 }), { any: 1 })
    for (const json of [{ ...full, more: 1 }, JSON.parse(`{"a":1,"__proto__":1}`)]) {
      assert.throws(() => acceptPayload("Flat", json), unknownField, JSON.stringify(json))
    }
    assert.throws(() => acceptPayload("Many", [{ ...plain, more: 1 }]), unknownField)
  })
})

describe("a value written by the same version", () => {
  it("is decoded even if a transformation adds fields that the type lacks", () => {
    const Sized = Schema.String.pipe(Schema.decodeTo(
      Schema.Struct({ text: Schema.String }),
      SchemaTransformation.transform<{ readonly text: string }, string>({
        decode: (text) => ({ text, size: text.length }),
        encode: ({ text }) => text
      })
    ))
    assert.deepStrictEqual(decoder(Sized)("ab"), { text: "ab" })
  })

  it("is not also decoded strictly, which would use more stack", () => {
    let checks = 0
    const counted = Schema.Struct({ n: Schema.Int.check(Schema.makeFilter(() => ++checks > 0)) })
    assert.deepStrictEqual(decoder(counted)({ n: 1 }), { n: 1 })
    assert.strictEqual(checks, 1)
  })

  const Named: Codec = Schema.Struct({
    at: Schema.DateFromString,
    in: Schema.optionalKey(Schema.suspend((): Codec => Named))
  }).pipe(Schema.encodeKeys({ at: "time" }))

  it.each([
    ["renamed keys", Named, 998, (value: unknown) => ({ at: new Date(0), in: value }), { at: new Date(0) }],
    ["a tree", treeOf({}), 498, (below: unknown) => ({ below: [below] }), { below: [] }],
    ["a union", sumOf({}), 998, (left: unknown) => ({ _tag: "Sum", left }), { _tag: "Leaf" }]
  ])("is decoded up to the depth limit: %s", (_, schema, levels, wrap, leaf) => {
    let value: unknown = leaf
    for (let level = 1; level < levels; level++) value = wrap(value)
    const { decodeCommand, encodeCommand } = Codecs.make({ state: Schema.Int, commands: { Put: { payload: schema } } })
    assert.strictEqual(decodeCommand(encodeCommand("Put", value))[0], "Put")
  })
})
