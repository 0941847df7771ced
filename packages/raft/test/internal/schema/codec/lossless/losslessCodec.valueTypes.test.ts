/** Tests values other than plain data: they keep their type and content, and their hash covers exactly that content. */
import { assert, describe, it } from "@effect/vitest"
import {
  Chunk,
  DateTime,
  Effect,
  Exit,
  Graph,
  HashMap,
  HashSet,
  Redacted,
  Schema,
  SchemaTransformation,
  Stream
} from "effect"
import * as Replicated from "effect-raft/Replicated"
import { CommandFailed } from "effect-raft/StateMachine"
import * as Logs from "../../../../../../../test/fixtures/Logs.ts"
import { SessionTable } from "../../../../../src/internal/commands/sessions/sessionTable.ts"
import * as SessionTableSnapshot from "../../../../../src/internal/commands/sessions/sessionTableSnapshot.ts"
import * as LosslessCodec from "../../../../../src/internal/schema/codec/lossless/losslessCodec.ts"
import { copyOf } from "../../../../../src/internal/schema/values/resultCopy.ts"
import { isSameResult } from "../../../../../src/internal/service/watch/sameResult.ts"
import * as StateHash from "../../../../../src/internal/state/hash/stateHash.ts"
import { lengthOf } from "../../../../../src/internal/state/snapshot/streamingEncoder.ts"

type Codec = Schema.Codec<unknown, unknown>

class Deposit extends Schema.Class<Deposit>("Deposit")({ a: Schema.Int }) {}
class Withdrawal extends Schema.Class<Withdrawal>("Withdrawal")({ a: Schema.Int }) {}
class Refused extends Schema.TaggedError<Refused>()("Refused", { message: Schema.String }) {}
const [Narrow, Wide] = [Schema.Struct({ a: Schema.Int }), Schema.Struct({ a: Schema.Int, b: Schema.Int })]
const Optional = Schema.Struct({ a: Schema.optionalKey(Schema.Int) })

const serviceOf = (schema: Codec) =>
  Replicated.Service()("test/Cell", {
    state: Schema.Struct({ all: Schema.Array(schema) }),
    commands: { Store: Replicated.command({}), Send: Replicated.command({ payload: { value: schema } }) },
    queries: {}
  })

const machineOf = (schema: Codec, value?: unknown) =>
  serviceOf(schema).toLayer(
    { all: [] },
    { Store: () => [{ all: [value] }, undefined], Send: (state) => [state, undefined] }
  ).machine

/** Whether a command can store the value, before and after the cluster enables `exact-types`. */
const isStored = (schema: Codec, value: unknown) =>
  Effect.forEach(
    [false, true],
    Effect.fnUntraced(function*(isEnabled) {
      const { abilities = [], agree, apply } = yield* machineOf(schema, value)
      yield* agree?.(abilities.filter((name) => isEnabled || name !== "effect-raft/exact-types")) ?? Effect.void
      const payload = serviceOf(schema).encodeCommand("Store", {})
      const [reply] = yield* apply([{ position: { term: 1, index: 1 }, payload }])
      return !(reply instanceof CommandFailed)
    })
  )

describe("a value that a union would convert to another member", () => {
  const cases: ReadonlyArray<readonly [string, Codec, Codec, unknown, boolean]> = [
    ["a class with the same fields", Deposit, Withdrawal, new Withdrawal({ a: 1 }), false],
    ["a nested class", Schema.Array(Deposit), Schema.Array(Withdrawal), [new Withdrawal({ a: 1 })], false],
    ["an array after a set", Schema.HashSet(Schema.Int), Schema.Array(Schema.Int), [1, 1], false],
    ["a struct after Void", Schema.Void, Narrow, { a: 1 }, true],
    ["a class after a struct", Narrow, Deposit, new Deposit({ a: 1 }), false],
    ["a date after optional fields", Optional, Schema.Date, new Date(1), true],
    [
      "a Map after a record",
      Schema.Record(Schema.String, Schema.Int),
      Schema.ReadonlyMap(Schema.Int, Schema.Int),
      new Map([[1, 2]]),
      false
    ],
    ["a redacted class", Schema.Redacted(Narrow), Schema.Redacted(Deposit), Redacted.make(new Deposit({ a: 1 })), false]
  ]

  it.effect.each(cases)("is rejected: %s", ([, first, own, value, wasStored]) =>
    Effect.gen(function*() {
      const [schema, reversed] = [Schema.Union([first, own]), Schema.Union([own, first])]
      assert.throws(() => serviceOf(schema).encodeCommand("Send", { value }), /would lose/)
      assert.throws(() => LosslessCodec.make(schema).encode(value), /would lose/)
      assert.deepStrictEqual(yield* isStored(schema, value), [wasStored, false])
      assert.doesNotThrow(() => serviceOf(reversed).encodeCommand("Send", { value }))
      assert.deepStrictEqual(yield* isStored(reversed, value), [true, true])
    }))

  it.effect("is rejected if it would lose a field inside a failure", () =>
    Effect.gen(function*() {
      const schema = Schema.Exit(Schema.Int, Schema.Union([Schema.Array(Narrow), Schema.Array(Wide)]), Schema.Null)
      const value = Exit.fail([{ a: 1, b: 2 }])
      assert.throws(() => serviceOf(schema).encodeCommand("Send", { value }), /would lose/)
      assert.deepStrictEqual(yield* isStored(schema, value), [false, false])
    }))
})

describe("a Chunk, whose internal nodes are cyclic,", () => {
  it.effect("is within the depth limit", () =>
    Effect.gen(function*() {
      const [schema, value] = [Schema.Chunk(Schema.Date), Chunk.of(new Date(1))]
      assert.doesNotThrow(() => serviceOf(schema).encodeCommand("Send", { value }))
      assert.deepStrictEqual(yield* isStored(schema, value), [false, true])
    }))

  it("has the length of its elements", () => assert.strictEqual(lengthOf(Chunk.of(1), 1e6), lengthOf([1], 1e6)))
})

describe("the state hash", () => {
  const hashOf = ({ ast }: Codec, value: unknown) => [...StateHash.make(ast)(value)].join()
  const zoned = (timeZone: number) => DateTime.makeZonedUnsafe(0, { timeZone })
  const graphOf = (weight: number) =>
    Graph.directed<number, number>((graph) => void Graph.addEdge(graph, Graph.addNode(graph, 0), 0, weight))

  it.each<readonly [string, Codec, unknown, unknown]>([
    ["a declared message", Refused, new Refused({ message: "a" }), new Refused({ message: "b" })],
    ["an error", Schema.ErrorInstance(), new Error("a"), new Error("b")],
    ["a time zone", Schema.DateTimeZoned, zoned(0), zoned(3_600_000)],
    ["a record with a type ID as a key", Schema.Json, { "~effect/HashMap": 1 }, { "~effect/HashMap": 2 }],
    ["a pattern", Schema.RegExp, /a/, /b/],
    ["URL parameters", Schema.URLSearchParams, new URLSearchParams("a=1"), new URLSearchParams("a=2")],
    ["a graph", Schema.Graph("directed", Schema.Int, Schema.Int), graphOf(1), graphOf(2)]
  ])("covers %s", (_, schema, one, other) => {
    assert.notStrictEqual(hashOf(schema, one), hashOf(schema, other))
    const opaque = Schema.suspend(() => Schema.HashMap(Schema.Int, schema))
    assert.notStrictEqual(hashOf(opaque, HashMap.make([1, one])), hashOf(opaque, HashMap.make([1, other])))
  })

  it("covers a symbol key that a transformation encodes", () => {
    const key = Symbol.for("key")
    const schema = Schema.Int.pipe(Schema.decodeTo(
      Schema.Struct({ [key]: Schema.Int }),
      SchemaTransformation.transform({ decode: (count) => ({ [key]: count }), encode: (value) => value[key] })
    ))
    assert.notStrictEqual(hashOf(schema, { [key]: 1 }), hashOf(schema, { [key]: 2 }))
  })

  const Keys = Schema.HashSet(Schema.String)
  class Box {
    readonly #keys: typeof Keys.Type
    constructor(keys: typeof Keys.Type) {
      this.#keys = keys
    }
    get keys() {
      return this.#keys
    }
  }
  const box = (keys: typeof Keys.Type) => new Box(keys)
  const Boxed = Keys.pipe(
    Schema.decodeTo(Schema.instanceOf(Box), SchemaTransformation.transform({ decode: box, encode: ({ keys }) => keys }))
  )

  it.each<readonly [string, Codec, (keys: typeof Keys.Type) => unknown]>([
    ["a custom type", Boxed, box],
    ["a failure", Schema.Exit(Schema.Int, Keys, Schema.Null), Exit.fail]
  ])("ignores the order of a HashSet in %s", (_, schema, wrap) => {
    // Their hashes collide, so a `HashSet` keeps their insertion order.
    const [a, b] = ["fj", "8t"]
    assert.strictEqual(hashOf(schema, wrap(HashSet.make(a, b))), hashOf(schema, wrap(HashSet.make(b, a))))
  })

  it("covers the private HashSet of a custom type, and ignores its cache", () => {
    const hash = hashOf(Boxed, box(HashSet.make("a")))
    assert.notStrictEqual(hashOf(Boxed, box(HashSet.make("b"))), hash)
    assert.strictEqual(hashOf(Boxed, Object.assign(box(HashSet.make("a")), { cached: 1 })), hash)
  })

  it("ignores an instance's cache in a recursive schema", () => {
    const schema = Schema.suspend(() => Schema.HashMap(Schema.Int, Deposit))
    const [cold, warm] = [new Deposit({ a: 1 }), Object.assign(new Deposit({ a: 1 }), { cached: 2 })]
    assert.strictEqual(hashOf(schema, HashMap.make([1, cold])), hashOf(schema, HashMap.make([1, warm])))
  })
})

describe("a value inside a JSON string", () => {
  const Reordered = Schema.Struct({ b: Schema.Int, a: Schema.Int })
  const formOf = (schema: Codec) => Effect.map(machineOf(schema), ({ keep }) => keep?.()?.form)

  it.effect.each<readonly [string, (struct: Codec) => Codec]>([
    ["a struct", (struct) => Schema.fromJsonString(struct)],
    ["a map", (struct) => Schema.fromJsonString(Schema.toCodecJson(Schema.HashMap(Schema.Int, struct)))],
    ["a recursive schema", (struct) => {
      const tree: Codec = Schema.Struct({ struct, children: Schema.HashMap(Schema.Int, Schema.suspend(() => tree)) })
      return Schema.fromJsonString(Schema.toCodecJson(tree))
    }],
    ["an intermediate schema", (struct) => Schema.decodeTo(Schema.Unknown)(Schema.fromJsonString(struct))]
  ])("is compared only between members with the same field order: %s", ([, wrap]) =>
    Effect.gen(function*() {
      assert.strictEqual(yield* formOf(wrap(Wide)), yield* formOf(wrap(Schema.Struct(Wide.fields))))
      assert.notStrictEqual(yield* formOf(wrap(Wide)), yield* formOf(wrap(Reordered)))
    }))

  it("is hashed by its content, not by its text", () => {
    const hashOf = (space: number, a: number) =>
      [...StateHash.make(Schema.fromJsonString(Narrow, { space }).ast)({ a })].join()
    assert.strictEqual(hashOf(0, 1), hashOf(2, 1))
    assert.notStrictEqual(hashOf(0, 1), hashOf(0, 2))
  })
})

it.effect("an instance of a subclass is rejected if the schema of its base class would drop a field", () =>
  Effect.gen(function*() {
    class Transfer extends Deposit.extend<Transfer>("Transfer")({ to: Schema.Int }) {}
    const value = new Transfer({ a: 1, to: 2 })
    assert.deepStrictEqual(yield* isStored(Deposit, value), [true, false])
    assert.deepStrictEqual(yield* isStored(Schema.NullOr(Deposit), value), [true, false])
    assert.deepStrictEqual(yield* isStored(Schema.HashSet(Deposit), HashSet.make(value)), [true, false])
    assert.deepStrictEqual(yield* isStored(Schema.suspend(() => Deposit), value), [false, false])
    assert.deepStrictEqual(yield* isStored(Schema.Union([Transfer, Deposit]), value), [true, true])
    assert.deepStrictEqual(yield* isStored(Deposit, Object.assign(new Deposit({ a: 1 }), { cached: 1 })), [true, true])
  }))

it.effect("only the declared fields of a subclass decide whether its instance is rejected", () =>
  Effect.gen(function*() {
    class Noted extends Deposit.extend<Noted>("Noted")({ note: Schema.optional(Schema.String) }) {}
    const cached = Object.assign(new Noted({ a: 1 }), { cached: 1 })
    assert.deepStrictEqual(yield* isStored(Deposit, cached), [true, true])
    assert.deepStrictEqual(yield* isStored(Deposit, new Noted({ a: 1, note: undefined })), [true, true])
    class Failed extends Schema.TaggedError<Failed>()("Failed", {}) {}
    class Explained extends Failed.extend<Explained>("Explained")({ message: Schema.String }) {}
    assert.deepStrictEqual(yield* isStored(Failed, new Explained({ message: "a" })), [true, false])
  }))

const bytesOf = (json: string) => Stream.make(new TextEncoder().encode(json))

describe("a snapshot that older versions restored", () => {
  it.effect("is restored with a warning if a struct of collections has an unknown field", () =>
    Effect.gen(function*() {
      const { restore } = yield* machineOf(Schema.Int)
      const logged: Array<string> = []
      yield* Effect.provide(restore(bytesOf(`{"all":[],"removed":[1]}`)), Logs.into(logged))
      assert.match(logged.join(), /dropped.*"removed"/)
    }))

  it.effect("is restored if its migration returns a class that a union converts to a struct", () =>
    Effect.gen(function*() {
      const { restore, snapshot } = yield* serviceOf(Schema.Union([Narrow, Deposit])).toLayer(
        { all: [] },
        { Store: (state) => [state, undefined], Send: (state) => [state, undefined] },
        { migrations: [Replicated.migrateFrom(Schema.Int, (a) => ({ all: [new Deposit({ a })] }))] }
      ).machine
      yield* restore(bytesOf("7"))
      assert.include(yield* Stream.mkString(Stream.decodeText(yield* snapshot)), `{"all":[{"a":7}]}`)
    }))
})

it.effect("a normalized snapshot is rejected if a struct of collections has an unknown field", () =>
  Effect.gen(function*() {
    const [machine, table] = [yield* machineOf(Schema.Int), new SessionTable()]
    const written = new SessionTable()
    written.restore({ ...written.save(), now: 1, agreed: ["effect-raft/normalized-states"] })
    const { head } = yield* SessionTableSnapshot.take(machine, written)
    const snapshot = Stream.concat(Stream.make(head), bytesOf(`{"all":[1],"removed":[1]}`))
    const defect = yield* Effect.catchDefect(SessionTableSnapshot.restore(machine, table, snapshot), Effect.succeed)
    assert.match(Object(defect).detail, /unknown to this version.*"removed"/)
    assert.isTrue(table.isEmpty)
    assert.strictEqual(yield* Stream.mkString(Stream.decodeText(yield* machine.snapshot)), `{"all":[]}`)
  }))

it.effect("a state that was accepted without exact-types equals what its snapshot restores", () =>
  Effect.gen(function*() {
    const schema = Schema.Union([Schema.Void, Narrow])
    const [live, restarted] = [yield* machineOf(schema, { a: 1 }), yield* machineOf(schema)]
    const { abilities = [] } = live
    yield* live.agree?.(abilities.filter((name) => name !== "effect-raft/exact-types")) ?? Effect.void
    yield* live.apply([{ position: { term: 1, index: 1 }, payload: serviceOf(schema).encodeCommand("Store", {}) }])
    yield* live.agree?.(abilities) ?? Effect.void
    yield* restarted.restore(yield* live.snapshot)
    yield* restarted.agree?.(abilities) ?? Effect.void
    const [one, other] = [live, restarted].map(({ keep }) => [...keep?.()?.bytes() ?? assert.fail()].join(""))
    assert.strictEqual(one, other)
  }))

it.effect("a state that is restored from a normalized snapshot is not rebuilt", () =>
  Effect.gen(function*() {
    let checks = 0
    const Counted = Schema.Struct({ b: Schema.Int.check(Schema.makeFilter(() => ++checks > 0)) })
    const { abilities = [], agree, restore } = yield* machineOf(Schema.Union([Counted, Deposit]))
    yield* restore(bytesOf(`{"all":[{"b":1}]}`))
    checks = 0
    yield* agree?.(abilities) ?? Effect.void
    assert.strictEqual(checks, 0)
  }))

it("a union does not visit each byte of a byte array", () => {
  const bytes = Object.defineProperty(Uint8Array.of(1), "probe", { enumerable: true, get: () => assert.fail() })
  assert.strictEqual(LosslessCodec.make(Schema.Union([Schema.Uint8Array, Narrow])).encode(bytes), "AQ==")
})

it("a watch compares each occurrence of a shared object", () => {
  const shared = new Set("ab")
  assert.isFalse(isSameResult([shared, shared], [new Set("ba"), new Set("ab")]))
})

it("a remote result with an invalid record key is rejected, not truncated", () => {
  const schema = Schema.Record(Schema.NonEmptyString, Schema.Int)
  for (const encode of [LosslessCodec.make(schema).encode, Schema.encodeSync(LosslessCodec.toSchema(schema))]) {
    assert.throws(() => encode({ "": 1, a: 2 }))
    assert.deepStrictEqual(encode({ a: 2 }), { a: 2 })
  }
})

it("a result without a prototype, as from Object.groupBy, is copied", () => {
  const result = Object.assign(Object.create(null), { item: { a: 1 } })
  assert.notStrictEqual(Object(copyOf(result)).item, result.item)
  assert.isNull(Object.getPrototypeOf(copyOf(result)))
})

it.effect.each(["HashMap", "HashSet", "Chunk"])(
  "a record with the type ID of %s as a key is plain data",
  (type) =>
    Effect.gen(function*() {
      const [schema, value] = [Schema.Record(Schema.String, Schema.Int), { [`~effect/${type}`]: 1 }]
      const { abilities = [], agree, apply, restore, snapshot } = yield* machineOf(schema, value)
      yield* agree?.(abilities) ?? Effect.void
      const payload = serviceOf(schema).encodeCommand("Store", {})
      const replies = yield* apply([1, 2].map((index) => ({ position: { term: 1, index }, payload })))
      assert.deepStrictEqual(replies, [undefined, undefined])
      yield* restore(yield* snapshot)
      assert.strictEqual(yield* Stream.mkString(Stream.decodeText(yield* snapshot)), JSON.stringify({ all: [value] }))
    })
)
