/** Tests that states, snapshots and payloads keep every field and record key, or are rejected. */
import { assert, it } from "@effect/vitest"
import { Chunk, Effect, HashSet, Option, Schema, Stream } from "effect"
import * as Replicated from "effect-raft/Replicated"
import { CommandFailed, type StateMachine } from "effect-raft/StateMachine"
import { SessionTable } from "../../../../src/internal/commands/sessions/sessionTable.ts"
import * as SessionTableSnapshot from "../../../../src/internal/commands/sessions/sessionTableSnapshot.ts"
import * as LosslessCodec from "../../../../src/internal/schema/codec/lossless/losslessCodec.ts"
import * as Codecs from "../../../../src/internal/service/format/codecs.ts"

type Codec = Schema.Codec<unknown, unknown>
type Machine = StateMachine["Service"]

const { Int, optionalKey, Struct } = Schema

const serviceOf = (state: Codec) =>
  Replicated.Service()("test/Cell", { state, commands: { Store: Replicated.command({}) }, queries: {} })

const machineOf = (state: Codec, initial: unknown, next = initial) =>
  serviceOf(state).toLayer(initial, { Store: () => [next, undefined] }).machine

const hashOf = ({ keep }: Machine) => [...keep?.()?.bytes() ?? assert.fail()].join("")

/** Stores a value with a command. Returns the value's JSON in a snapshot, or "rejected". */
const store = Effect.fnUntraced(function*(schema: Codec, value: unknown) {
  const state = Schema.Array(schema)
  const [live, restored] = [yield* machineOf(state, [], [value]), yield* machineOf(state, [])]
  // Without the seal, a value that fails a check is stored too.
  const agreed = live.abilities?.filter((name) => !name.includes("sealed")) ?? []
  yield* live.agree?.(agreed) ?? Effect.void
  const payload = serviceOf(state).encodeCommand("Store", {})
  const [reply] = yield* live.apply([{ position: { term: 1, index: 1 }, payload }])
  yield* restored.restore(yield* live.snapshot)
  yield* restored.agree?.(agreed) ?? Effect.void
  assert.strictEqual(hashOf(restored), hashOf(live))
  const text = yield* Stream.mkString(Stream.decodeText(yield* restored.snapshot))
  return reply instanceof CommandFailed ? "rejected" : text.slice(1, -1)
})

class Derived {
  readonly a = 1
  get b() {
    return this.a + 1
  }
}
const derived = new Derived()
class Doubled extends Schema.Class<Doubled>("Doubled")({ a: Int }) {
  // @effect-diagnostics-next-line overriddenSchemaConstructor:off
  constructor({ a }: { readonly a: number }) {
    super({ a: Math.min(2 * a, 4) })
  }
}
const Keys = Schema.suspend(() => Schema.HashSet(Struct({ a: Int })))
const Untagged = Schema.Chunk(Schema.Union([Struct({ a: Int }), Struct({ a: Int, b: Int })]))
const Users = Schema.Record(Schema.TemplateLiteral(["u", Int]), Int)
const Pair = Schema.Tuple([Int, Schema.OptionFromOptionalKey(Int)])
const Lists = Schema.Tuple([Schema.Array(Int), Schema.OptionFromOptional(Int)])

it.effect.each<readonly [string, Codec, unknown, string]>([
  ["an optional getter", Struct({ b: optionalKey(Int) }), derived, `{"b":2}`],
  ["a required getter", Struct({ b: Int }), derived, `{"b":2}`],
  ["an encoded getter", Struct({ b: optionalKey(Schema.FiniteFromString) }), derived, `{"b":"2"}`],
  ["a property of every object", Struct({ toString: optionalKey(Int) }), {}, `{}`],
  ["an invalid template key", Users, { u1: 1, "u1.5": 2 }, "rejected"],
  ["an invalid value under a template key", Users, { u1: 0.5 }, `{"u1":0.5}`],
  ["a field that a constructor changes", Doubled, new Doubled({ a: 1 }), "rejected"],
  ["a field that a constructor keeps", Doubled, new Doubled({ a: 2 }), `{"a":4}`],
  ["colliding keys under suspend", Keys, HashSet.make({ a: 1, b: 1 }, { a: 1, b: 2 }), "rejected"],
  ["an undeclared field in a nested union", Untagged, Chunk.of({ a: 1, b: 2, c: 3 }), `[{"a":1,"b":2}]`],
  ["an omitted tuple element", Pair, [1, Option.none()], "[1]"],
  ["an omitted element after an array", Lists, [[1], Option.none()], "[[1]]"],
  ["a present tuple element", Pair, [1, Option.some(2)], "[1,2]"]
])("a state: %s", ([, schema, value, expected]) =>
  Effect.gen(function*() {
    assert.deepStrictEqual(yield* store(schema, value), expected)
  }))

it.effect("a struct of collections does not drop a field that a newer version of the service has stored", () =>
  Effect.gen(function*() {
    const all = Schema.Array(Int)
    const newer = yield* machineOf(Struct({ all, added: optionalKey(Int) }), { all: [], added: 1 })
    const [older, table] = [yield* machineOf(Struct({ all }), { all: [] }), new SessionTable()]
    table.restore({ ...table.save(), now: 1, agreed: newer.abilities ?? [] })
    const { head, state } = yield* SessionTableSnapshot.take(newer, table)
    const restore = SessionTableSnapshot.restore(older, table, Stream.concat(Stream.make(head), state))
    assert.match(Object(yield* Effect.catchDefect(restore, Effect.succeed)).detail, /unknown to this version.*"added"/)
  }))

it.effect("a migration keeps a field that is a getter", () =>
  Effect.gen(function*() {
    const { restore, snapshot } = yield* serviceOf(Struct({ b: optionalKey(Int) })).toLayer(
      {},
      { Store: (state) => [state, undefined] },
      { migrations: [Replicated.migrateFrom(Int, () => derived)] }
    ).machine
    yield* restore(Stream.encodeText(Stream.make("7")))
    assert.include(yield* Stream.mkString(Stream.decodeText(yield* snapshot)), `{"b":2}`)
  }))

/** The round trips of a command's payload and of a remote result. */
const roundTripsOf = (payload: Codec): ReadonlyArray<(value: unknown) => unknown> => {
  const { decodeCommand, encodeCommand } = Codecs.make({ state: Schema.Null, commands: { Put: { payload } } })
  const remote = LosslessCodec.toSchema(payload)
  return [
    (value) => decodeCommand(encodeCommand("Put", value))[1],
    (value) => Schema.decodeSync(remote)(Schema.encodeSync(remote)(value))
  ]
}

it("a payload or result with an invalid template key is rejected", () => {
  for (const send of roundTripsOf(Users)) {
    assert.throws(() => send({ u1: 1, "u1.5": 2 }), /u1\.5/)
    assert.deepStrictEqual(send({ u1: 1 }), { u1: 1 })
  }
})

it.effect("escaped keys in a JSON string arrive as sent", () =>
  Effect.gen(function*() {
    const schema = Struct({ tags: Schema.fromJsonString(Schema.Record(Schema.String, Int)) })
    const roundTrips = roundTripsOf(schema)
    for (const key of ["\\", "\\", "\n", "\""]) {
      const tags = { first: 1, [key]: 2 }
      for (const send of roundTrips) assert.deepStrictEqual(send({ tags }), { tags })
      assert.strictEqual(yield* store(schema, { tags }), JSON.stringify({ tags: JSON.stringify(tags) }))
      // The schema compiler loads asynchronously.
      yield* Effect.promise(() => import("effect/schema/SchemaJITCompiler"))
    }
    assert.throws(() => LosslessCodec.make(schema).decode({ tags: "{" }), /valid JSON string/)
  }))

it("a state schema that expands without end is rejected", () => {
  const treeOf = (): Codec => Schema.Array(Schema.suspend(treeOf))
  assert.throws(() => serviceOf(treeOf()), /expands without end/)
})

it("a JSON string keeps its reviver", () => {
  assert.strictEqual(LosslessCodec.make(Schema.fromJsonString(Int, { reviver: () => 2 })).decode("1"), 2)
})
