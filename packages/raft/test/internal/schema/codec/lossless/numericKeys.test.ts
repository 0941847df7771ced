/** Tests records with numeric keys, whose snapshot converts each key to a number and back. */
import { RunningClock } from "@effect-raft/testing"
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import {
  Chunk,
  Context,
  Effect,
  HashMap,
  Layer,
  Logger,
  Option,
  Schema,
  SchemaIssue,
  SchemaParser,
  SchemaTransformation,
  type Scope
} from "effect"
import { Raft, Replicated } from "effect-raft"
import * as Logs from "../../../../../../../test/fixtures/Logs.ts"
import * as WithoutNormalization from "../../../../../../../test/fixtures/WithoutNormalization.ts"
import * as PayloadCodecs from "../../../../../src/internal/remote/protocol/payloadCodecs.ts"
import * as LosslessCodec from "../../../../../src/internal/schema/codec/lossless/losslessCodec.ts"
import * as Registry from "../../../../../src/internal/service/definition/registry.ts"
import * as Codecs from "../../../../../src/internal/service/format/codecs.ts"
import { findingsFor } from "../../../../../src/internal/state/normalize/ruleCapabilities.ts"
import { capability } from "../../../../../src/internal/state/normalize/stateRule.ts"
import * as TypedCluster from "../../../../clusters/TypedCluster.ts"

const { Int, Record, String: Text, Struct } = Schema
const ById = Record(Int, Text)
const previous = [capability, "effect-raft/exact-fields"]
const current = [...previous, "effect-raft/numeric-keys"]

const normalize = (state: Schema.Codec<unknown, unknown>, value: unknown, agreed = current) =>
  Codecs.make({ commands: {}, state }).rules.normalized(undefined, value, findingsFor(agreed))

class Custom {
  readonly value: unknown
  constructor(value: unknown) {
    this.value = value
  }
}

const CustomOfIds = Schema.declareConstructor<Custom>()(
  [ById],
  ([item]) => (input, ast, options) =>
    input instanceof Custom
      ? Effect.map(SchemaParser.decodeUnknownEffect(item)(input.value, options), (value) => new Custom(value))
      : Effect.fail(new SchemaIssue.InvalidType(ast)),
  {
    toCodec: ([item]) =>
      Schema.link<Custom>()(
        Struct({ value: item }),
        SchemaTransformation.transform({
          decode: ({ value }) => new Custom(value),
          encode: (custom) => Object({ ...custom })
        })
      )
  }
)

class Box extends Schema.Class<Box>("Box")({ owners: ById }) {}

it.each<readonly [string, Schema.Codec<unknown, unknown>, (record: object) => unknown]>([
  ["Int keys", ById, (record) => record],
  ["Number keys", Record(Schema.Number, Text), (record) => record],
  ["FiniteFromString keys", Record(Schema.FiniteFromString, Text), (record) => record],
  ["a union of keys", Record(Schema.Union([Int, Schema.TemplateLiteral(["u", Text])]), Text), (record) => record],
  ["a custom container around it", CustomOfIds, (record) => new Custom(record)],
  ["a class around it", Box, (owners) => Object.assign(new Box({ owners: {} }), { owners })],
  ["an Option around it", Schema.OptionFromNullOr(ById), Option.some],
  ["a Chunk around it", Schema.Chunk(ById), Chunk.of],
  ["a HashMap around it", Schema.HashMap(Text, ById), (record) => HashMap.make(["a", record])],
  ["a transformation around it", Schema.fromJsonString(ById), (record) => record],
  ["a union around it", Schema.Union([ById, Schema.Array(Text)]), (record) => record]
])("a record with %s rejects a key that its JSON would change or drop", (_, schema, wrap) => {
  normalize(schema, wrap({ 7: "ann", [-1]: "bob" }))
  LosslessCodec.make(schema).encode(wrap({ 7: "ann", [-1]: "bob" }))
  for (const key of ["007", "7.0", "+7", "-0", "9007199254740993", "abc", ""]) {
    assert.throws(() => normalize(schema, wrap({ 7: "ann", [key]: "bob" })), `the key "${key}"`)
    assert.throws(() => LosslessCodec.make(schema).encode(wrap({ 7: "ann", [key]: "bob" })))
  }
})

it.each([
  Record(Schema.Union([Int, Text]), Text),
  Record(Schema.Union([Text, Int]), Text),
  Schema.StructWithRest(Struct({}), [Record(Text, Text), ById])
])("string keys beside numeric keys do not prevent the conversion of a key (%#)", (schema) => {
  const record = { 7: "ann", "": "bob", abc: "cay" }
  assert.deepStrictEqual(normalize(schema, record), record)
  assert.deepStrictEqual(normalize(schema, { "007": "bob" }, previous), { 7: "bob", "007": "bob" })
  assert.throws(() => normalize(schema, { "007": "bob" }), `the key "007"`)
  // A state that already has such keys must remain writable and readable.
  const existing = Object(normalize(schema, { 7: "ann", "07": "bob", "007": "cay" }, previous))
  assert.deepStrictEqual(normalize(schema, { ...existing, abc: "dan" }), { ...existing, abc: "dan" })
  assert.deepStrictEqual(LosslessCodec.make(schema).encode(existing), existing)
})

it("a command with such a key in its payload does not enter the log", () => {
  const { encodeCommand } = Codecs.make({ commands: { Put: { payload: Struct({ owners: ById }) } }, state: Int })
  assert.throws(() => encodeCommand("Put", { owners: { 7: "ann", "007": "bob" } }), `the key "007"`)
})

it.each([
  { schema: Schema.HashMap(Text, ById), wrap: (record: object): unknown => [["a", record]] },
  { schema: Schema.fromJsonString(ById), wrap: JSON.stringify }
])("a member rejects such a key from a client that declares string keys (%#)", ({ schema, wrap }) => {
  const payload = Struct({ owners: schema, names: Record(Text, Text) })
  const { acceptPayload } = Codecs.make({ commands: { Put: { payload } }, state: Int })
  const accept = (owners: object) => acceptPayload("Put", { owners: wrap(owners), names: { "007": "{" } })
  accept({ 7: "ann" })
  assert.throws(() => accept({ 7: "ann", "007": "bob" }), `the key "007"`)
})

it("a client ignores a new field of a result, whatever its keys are", () =>
  assert.deepStrictEqual(
    LosslessCodec.make(Struct({ byId: ById })).decode({ byId: { 7: "ann" }, byVersion: { "1.0": 1 } }),
    { byId: { 7: "ann" } }
  ))

it("a client rejects such a key in a result that it may write back", () => {
  const queries = { Get: Replicated.query({ success: PayloadCodecs.strict(Struct({ byId: ById })) }) }
  class Cell extends Replicated.Service<Cell>()("test/Cell", { state: Int, commands: {}, queries }) {}
  const { success } = PayloadCodecs.of(Registry.find(Cell)).queries.get("Get")!
  assert.throws(() => success.decode({ byId: { 7: "ann", "007": "bob" } }), `the key "007"`)
})

it("a struct with a numeric index signature still drops an undeclared field", () => {
  const schema = Schema.StructWithRest(Struct({ name: Text }), [ById])
  assert.deepStrictEqual(normalize(schema, { name: "ann", extra: "" }), { name: "ann" })
  assert.throws(() => normalize(schema, { name: "ann", "007": "bob" }), `the key "007"`)
})

it("a struct in a union with such a record still drops an undeclared field", () => {
  const schema = Schema.Union([Struct({ name: Text }), ById])
  assert.deepStrictEqual(normalize(schema, { name: "ann", extra: "" }), { name: "ann" })
  assert.throws(() => normalize(schema, { 7: "ann", "007": "bob" }), `the key "007"`)
})

it("entries from before the capability replay as they did", () =>
  assert.deepStrictEqual(normalize(ById, { 7: "ann", "007": "bob", abc: "cay" }, previous), { 7: "bob" }))

class Owners extends Replicated.Service<Owners>()("test/Owners", {
  state: ById,
  commands: { Put: Replicated.command({ payload: { id: Text, owner: Text } }) },
  queries: { All: Replicated.query({ success: ById }) }
}) {
  static readonly layer = Owners.toLayer(
    {},
    { Put: (owners, { id, owner }) => [{ ...owners, [id]: owner }, undefined], All: (owners) => owners }
  )
}

class First extends Replicated.Service<First>()("test/First", { state: Int, commands: {}, queries: {} }) {}

it.effect.each([{ others: [] }, { others: [First.toLayer(0, {})] }])(
  "a command fails instead of overwriting the entry of another key (%#)",
  ({ others }) =>
    TestCluster.scenario(
      (options) => Replicated.node([...others, Owners.layer], options),
      (cluster) =>
        cluster.leader.run(Owners.use(Effect.fnUntraced(function*(owners) {
          yield* Effect.delay(owners.Put({ id: "7", owner: "ann" }), "2 seconds")
          assert.strictEqual((yield* Effect.exit(owners.Put({ id: "007", owner: "bob" })))._tag, "Failure")
          assert.deepStrictEqual(yield* owners.All(), { 7: "ann" })
        })))
    ).pipe(Effect.provide(Logger.layer([])))
)

it.effect("a migration that returns such a key warns", () =>
  Effect.gen(function*() {
    class Second extends Replicated.Service<Second>()("test/First", { state: ById, commands: {}, queries: {} }) {}
    const id = "7".padStart(3, "0")
    const earlier = [Replicated.migrateFrom(Int, () => ({ 7: "ann", [id]: "bob" }))]
    const [before, after] = [
      yield* First.toLayer(0, {}).machine,
      yield* Second.toLayer({}, {}, { migrations: earlier }).machine
    ]
    const warnings: Array<string> = []
    yield* Effect.provide(after.restore(yield* before.snapshot), Logs.into(warnings))
    assert.include(warnings.join(), `the key "007"`)
  }).pipe(Effect.scoped))

const withAlias = { 7: "ann", ["7".padStart(3, "0")]: "bob" }

/** Runs a test on a cluster, and returns its warnings. */
const warningsOf = <E>(
  test: (cluster: Effect.Success<ReturnType<typeof TypedCluster.make>>) => Effect.Effect<unknown, E, Scope.Scope>,
  voters = ["n1"]
) => {
  const warnings: Array<string> = []
  return Effect.flatMap(TypedCluster.make({}, voters), test).pipe(
    Effect.scoped,
    Effect.provide([RunningClock.layer, Logs.into(warnings)]),
    Effect.map(() => warnings.filter((text) => text.includes(`the key "007"`)))
  )
}

it.effect("an initial state with such a key warns", () =>
  Effect.map(
    warningsOf((cluster) =>
      cluster.start("n1", Owners.toLayer(withAlias, { Put: (all) => [all, undefined], All: (all) => all }))
    ),
    (warnings) => assert.include(warnings[0], "the initial state of test/Owners")
  ))

it.effect.each([
  { event: "a snapshot dropped", takesSnapshot: true },
  { event: "enabling normalization dropped", takesSnapshot: false }
])(
  "a node warns when $event such a key of an older state",
  ({ event, takesSnapshot }) =>
    warningsOf(
      Effect.fnUntraced(function*(cluster) {
        const older = (options: Raft.Options) => Layer.provide(Owners.layer(options), WithoutNormalization.layer)
        const node = yield* cluster.start("n1", older)
        yield* cluster.start("n2", older)
        yield* Effect.delay(Context.get(node, Owners).Put({ id: "007", owner: "bob" }), "2 seconds")
        if (takesSnapshot) yield* Context.get(node, Raft.Raft).snapshot
        else for (const id of ["n1", "n2"]) yield* cluster.start(id, Owners.layer)
        yield* Effect.sleep("5 seconds")
      }),
      ["n1", "n2"]
    ).pipe(Effect.map((warnings) => assert.include(warnings.join(), event)))
)
